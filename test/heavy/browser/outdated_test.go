//go:build unix

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageDatesItsSurveyAndWithdrawsIt(t *testing.T) {
	b, c := newTab(t), newCluster(t, "well", "gone")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 3 members are alive")
	b.click("#ask")
	b.says("reachsay", "reach each other")
	b.says("reachage", " s ago")
	b.click("#compare")
	b.says("accessage", " s ago")

	c.agents["gone"].Kill()
	b.says("reachsay", "This result is outdated. gone has gone down")
	b.lacks("document.body.innerText", "reach each other")
	b.fits("outdated-survey")
	eval[bool](b, "((now) => { Date.now = () => now() + 7_200_000 })(Date.now), true")
	b.says("reachage", "Asked 2 h ago")

	b.click("#ask")
	b.says("reachsay", "2 members answered")
	b.says("reachage", " s ago")
}

func TestPageKeepsWhatItKnowsWhileTheAgentIsAway(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.run("map", "set", "settings", "banner", "Sale!")
	see := start(t, c.selkie, "see")
	b.do(chromedp.Navigate(see.addr))
	b.click("#maps a")
	b.says("entries", "Sale!")

	// At first selkie see still answers for the agent.
	c.agents["observer"].Stop()
	b.says("moremaps", "may be outdated")
	b.says("entries", "may be outdated")
	b.says("maps", "settings 1 key")
	b.says("entries", "Sale!")

	see.Kill()
	b.has(`document.getElementById("failure").innerText === ""`, "true")
	b.click("#ask")
	b.says("reachsay", "the agent does not answer")
	b.click("#compare")
	b.says("access", "the agent does not answer")
	b.says("entries", "Sale!")
	b.fits("away")
	b.click("#grid button")
	b.says("who", "the agent does not answer")
	b.says("maps", "settings 1 key")
	b.lacks("document.body.innerText", "fetch")

	b.do(chromedp.EmulateViewport(500, 400))
	eval[bool](b, "scrollTo(0, document.body.scrollHeight), true")
	const onTop = `(({ x, y }) => document.elementFromPoint(x + 20, y + 5)?.innerText)(document.getElementById("live").getBoundingClientRect())`
	assert.Equal(t, "the notice", eval[string](b, "String("+onTop+")"), "The agent does not answer")
}

func TestPageKeepsTheEntriesDuringASearchWithoutTheAgent(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.run("map", "set", "settings", "banner", "Sale!")
	c.run("map", "set", "settings", "colour", "blue")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.click("#maps a")
	b.says("range", "1–2 of 2")

	c.agents["observer"].Stop()
	b.fill("key", "col")
	b.says("entries", "Your search will apply when the agent answers again")
	b.says("entries", "Sale!")
	b.fits("search-away")

	c.start("observer")
	b.says("range", "1–1 of 1")
	b.lacks("document.body.innerText", "Your search")
}
