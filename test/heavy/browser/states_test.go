//go:build unix

package browser

import (
	"fmt"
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

func TestPageSaysThatAMemberIsAvoided(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	f := newFirewall(t)
	c.start("well", "--service", "web=8001")
	c.start("walled", "--service", "web=8002", "--bind", f.agent.String(), "--advertise", f.conn.LocalAddr().String())
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("services", "2 of 2")
	f.blocked.Store(c.agents["observer"].addr)
	eval[bool](b, `location.hash = "#/services/web", true`)
	b.says("endpoints", "avoided: its member does not answer pings")
	b.says("answer", "This agent cannot reach web on walled")
	b.fits("avoided")
	tile := func(name string) string { return fmt.Sprintf(`document.querySelector("#grid [title^=%s]")`, name) }
	assert.Equal(t, "the tile", eval[string](b, tile("walled")+".innerText"), "walled\navoided")
	assert.Equal(t, "its label", eval[string](b, tile("walled")+".ariaLabel"), "walled: alive, avoided")
	colour := func(name string) string { return eval[string](b, "getComputedStyle("+tile(name)+").backgroundColor") }
	assert.Equal(t, "it has the colour of a healthy member", colour("walled") == colour("well"), false)
	assert.Equal(t, "the legend", eval[string](b, `String(document.querySelector("#legend .avoided")?.parentNode.innerText)`), "avoided")

	// A click on the word selects the member, like one on its name.
	eval[bool](b, `scrollTo(0, 0), (({ x, y }) => document.elementFromPoint(x + 9, y + 5))(document.querySelector("#grid small").getBoundingClientRect()).click(), true`)
	b.says("who", "walled (")

	// As the last endpoint it gets calls again, but it is still not well.
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("well.sock"))
	b.has(tile("walled")+".innerText", "walled\nunreachable")
	b.fits("unreachable")
}
