//go:build unix

package browser

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageShowsMapsAsText(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	url := start(t, c.selkie, "see").addr
	b.do(chromedp.Navigate(url))
	b.says("headline", "This agent is alone")
	b.has(`document.getElementById("data").hidden`, "true")

	const name, markup = "a/b &#%é", "<img src=x onerror=alert(1)>"
	c.run("map", "set", name, markup+"\x1b[2J", markup+"\n\x1b]0;title\a\u202e")
	c.run("map", "set", name, "banner", "Sale! Now $5")
	binary := exec.CommandContext(t.Context(), c.selkie, "map", "set", name, "blob", "-")
	binary.Stdin = strings.NewReader("\x00\xff")
	assert.Must(t, binary.Run())
	b.says("maps", name+" 3 keys")
	b.tabTo("#maps a")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("entries", markup+`\x1b[2J`)
	b.says("entries", markup+"\n"+`\x1b]0;title\a\u202e`)
	b.says("entries", "Sale! Now $5")
	b.says("entries", "binary, 2 bytes\n00 ff")
	b.has(`document.images.length + " images"`, "0 images")
	b.fits("maps")

	b.do(chromedp.Reload())
	b.says("mapname", "Entries of "+name)
	b.tabTo("#key")
	b.do(chromedp.KeyEvent("BAN"))
	b.says("range", "1–1 of 1")
	c.run("map", "set", name, "banner", "Sold out")
	b.says("entries", "Sold out")

	base, token, _ := strings.Cut(url, "#")
	b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(base+"#/members/observer&"+token))
	b.says("who", "observer (")
	b.has(`location.hash + "."`, "#/members/observer.")
}
