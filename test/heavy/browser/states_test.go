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

func TestPageDoesNotShowADrainAsAFailure(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("well", "--service", "web=8001")
	c.start("resting", "--service", "web=8002", "--service", "db=5432")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("services", "2 of 2")
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("resting.sock"), "<b>kernel</b> update")
	eval[bool](b, `location.hash = "#/services/web", true`)
	b.says("endpoints", "drained: <b>kernel</b> update")
	b.says("services", "0 of 1")
	b.fits("drained")
	const alarms = `[...document.querySelectorAll("#work :is(.bad, .none, .part:not([width='0%']), #endpoints > .quiet)")]`
	assert.Equal(t, "signs of a failure", eval[string](b, alarms+".map((e) => e.outerHTML).join()"), "")

	c.agents["well"].Kill()
	b.has(`document.querySelector("#endpoints .bad")?.innerText`, "not usable")
	b.has(`[...document.querySelectorAll("#services .none")].map((e) => e.innerText)`, "web")
}

func TestPageDoesNotShowAStandbyAsAFailure(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("primary", "--service", "db=5432")
	c.start("replica", "--service", "db=5433", "--check", "db=exec=exit 3", "--check-option", "db.standby=true")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	eval[bool](b, `location.hash = "#/services/db", true`)
	b.says("endpoints", "standby: exit status 3")
	assert.Equal(t, "red words", eval[int](b, `document.querySelectorAll("#endpoints .bad").length`), 0)
	b.says("services", "1 of 2")
	assert.Equal(t, "amber bars", eval[int](b, `document.querySelectorAll("#services .part").length`), 0)

	c.agents["primary"].Kill()
	b.has(`[...document.querySelectorAll("#services .none")].map((e) => e.innerText)`, "db")
}

func TestPageDoesNotMarkTheStoppedServerOfADrainedMember(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("resting", "--service", "web=8002", "--check", "web=exec=exit 3")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.has(`document.querySelector("#grid .failing")?.title`, "resting: alive, failing")
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("resting.sock"))
	const title = `document.querySelector("#grid .drained")?.title`
	b.has(title, "resting: alive, drained")
	assert.Equal(t, "the tile", eval[string](b, title), "resting: alive, drained")
}
