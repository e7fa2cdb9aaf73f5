//go:build unix

package browser

import (
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestPageShowsVotersAndHolders(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "This agent is alone")
	b.has(`document.getElementById("leases").hidden`, "true")
	for _, name := range []string{"ann", "ben", "cleo"} {
		c.start(name, "--voters", "ann,ben,cleo", "--lease-ttl", "30s")
	}
	b.says("voters", "Raft leader")
	b.says("holders", "The group begins to grant leases in")
	const holder = "<img src=x onerror=alert(1)>"
	until(t, `"token"`, func() string {
		out, _ := exec.Command("curl", "-sS", "--noproxy", "*", "--unix-socket", c.path("ann.sock"), "http://agent/api/v1/leases/jobs/backup",
			"-d", `{"holder":"`+holder+`","wait":true}`).CombinedOutput() // it has the error
		return string(out)
	})
	b.says("holders", "jobs/backup\tann\t")
	b.has(`document.querySelector("#holders b").title`, holder)
	b.says("lanes", "ann has held it since")
	b.has(`document.images.length + " images"`, "0 images")
	b.fits("leases")
	for _, name := range []string{"ben", "cleo"} {
		c.run("leave", "--admin", "unix://"+c.path(name+".sock"))
	}
	b.says("headline", "the voters have no majority")
	b.says("findings", "2 of the 3 voters are missing")
	b.says("holders", "The holders are unknown")
	b.says("voters", "cleo unreachable voter")
	b.fits("leases-unknown")
}
