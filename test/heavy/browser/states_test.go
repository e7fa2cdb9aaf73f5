//go:build unix

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageEndsTheFailureOfARemovedMember(t *testing.T) {
	b, c := newTab(t), newCluster(t, "well", "gone")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 3 members are alive")
	c.agents["gone"].Kill()
	b.says("headline", "gone is down")
	b.says("grid", "2 of 3 alive")
	c.run("remove", "gone")
	b.says("lanes", "Then it was removed")
	const end = `["x", "width"].reduce((sum, name) => sum + parseFloat(document.querySelector(".lane rect.down").getAttribute(name)), 0)`
	b.has(end+` < 90 ? "the red bar has ended" : "it reaches the present"`, "the red bar has ended")
	b.fits("removed")
	assert.Equal(t, "the zone", eval[string](b, `document.querySelector("#grid h3 span").innerText`), "2 of 2 alive")
}
