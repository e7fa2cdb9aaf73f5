//go:build unix

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestPageHasTheLatestReasonInItsTimeline(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	status := writeToken(t, c.dir, "status", "3")
	c.start("broken", "--service", "web=8001", "--check", "web=exec=exit `cat "+status+"`", "--check-option", "web.interval=1s")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("lanes", "(exit status 3)")
	writeToken(t, c.dir, "status", "4")
	b.says("lanes", "(exit status 4)")
}

func TestPageInventsNoTimesAfterARestart(t *testing.T) {
	b, c := newTab(t), newCluster(t, "witness", "leaver", "returner")
	c.start("broken", "--service", "web=8001", "--check", "web=exec=exit 3")
	c.prints("5 alive", "members")
	c.agents["returner"].Stop()
	c.prints("It left the cluster", "why", "returner")
	c.agents["observer"].Stop()

	witness := "unix://" + c.path("witness.sock")
	c.agents["leaver"].Stop()
	c.start("returner", "--join", c.agents["witness"].addr)
	c.prints("is alive", "why", "returner", "--admin", witness)
	c.prints("It left the cluster", "why", "leaver", "--admin", witness)
	c.start("observer")

	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("lanes", "or earlier (exit status 3)")
	b.says("lanes", "or earlier: this agent did not see it happen")
	b.says("lanes", "was back at most")
	b.has(`document.querySelectorAll(".lane:has(.earlier)").length >= 2`, "true")
	b.click("#grid [title^=leaver]")
	b.has(`/by \d\d:\d\d:\d\d\sit left the cluster/.test(document.getElementById("story").innerText)`, "true")
	b.fits("bounds")
	c.prints("was back at most", "why", "returner")
	c.prints(`"began_earlier"`, "why", "leaver", "-o", "json")
}
