//go:build unix

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageShowsTheFocusOnEveryTile(t *testing.T) {
	b, c := newTab(t), newCluster(t, "gone")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 2 members are alive")
	c.agents["gone"].Kill()
	b.click("#grid .down")
	b.has(`document.querySelectorAll("#grid .chosen, #grid .accuses").length`, "2")
	b.fill("find", "nothing")
	b.tabTo("#grid button")
	for range 2 {
		eval[bool](b, "window.tile = document.activeElement, true")
		assert.Equal(t, "the opacity", eval[string](b, "getComputedStyle(tile).opacity"), "1")
		outline := eval[string](b, "getComputedStyle(tile).outline")
		b.do(chromedp.KeyEvent(kb.ArrowRight))
		assert.Equal(t, "the outline is the same without the focus", eval[string](b, "getComputedStyle(tile).outline") == outline, false)
	}
	b.fits("focus")
}

func TestPageKeepsTheFocusOnItsItem(t *testing.T) {
	const focused = `document.activeElement.getAttribute("href") ?? (document.activeElement.title || document.activeElement.id)`
	b, c := newTab(t), newCluster(t)
	c.start("first", "--service", "api=8001")
	c.start("second", "--service", "web=8002")
	c.run("map", "set", "m", "key", "value")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("services", "web")
	b.says("maps", "m 1 key")

	b.tabTo(`#services [href$="/web"]`)
	c.agents["second"].Kill()
	b.has(`document.querySelector("#services a").innerText`, "web")
	assert.Equal(t, "the focus among the services", eval[string](b, focused), "#/services/web")

	b.tabTo("#maps a")
	c.run("map", "set", "a", "key", "value")
	b.says("maps", "a 1 key")
	assert.Equal(t, "the focus among the maps", eval[string](b, focused), "#/maps/m")

	for _, panel := range []struct{ item, inside, key, want string }{
		{`#maps [href$="/m"]`, "#key", kb.Escape, "#/maps/m"},
		{`#services [href$="/api"]`, "#service .close", kb.Enter, "#/services/api"},
		{"#grid button", "#who .close", kb.Enter, "observer: alive"},
	} {
		b.tabTo(panel.item)
		b.do(chromedp.KeyEvent(kb.Enter))
		b.has(`document.querySelector("`+panel.inside+`").checkVisibility()`, "true")
		b.tabTo(panel.inside)
		b.do(chromedp.KeyEvent(panel.key))
		b.has(focused, panel.want)
	}

	// A link in one panel leads into the next.
	b.click(`#services [href$="/api"]`)
	b.says("endpoints", "first")
	b.tabTo("#endpoints a")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.has(`document.activeElement.matches("#who .close")`, "true")

	// The focus does not pass to the neighbour of an item that vanishes.
	b.tabTo(`#maps [href$="/a"]`)
	c.run("map", "delete", "a", "key")
	b.has(`document.querySelectorAll("#maps a").length`, "1")
	assert.Equal(t, "the focus without its item", eval[string](b, focused), "maps")
}

func TestPageKeepsTheFocusInTheWindow(t *testing.T) {
	b, c := newTab(t), newCluster(t, "gone")
	var services []string
	for i := range 30 {
		services = append(services, "--service", fmt.Sprintf("web%02d=%d", i, 8000+i))
	}
	c.start("busy", services...)
	c.run("map", "set", "m", "key", strings.Repeat("word ", 600)+"the end")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr), chromedp.EmulateViewport(360, 500))
	b.says("headline", "All 3 members are alive")
	c.agents["gone"].Stop()
	b.says("lanes", "It left the cluster")
	press := func(selector string) {
		element := fmt.Sprintf("document.querySelector(%q)", selector)
		b.has(element+"?.checkVisibility()", "true")
		eval[bool](b, element+".focus(), true")
		// As with a keyboard, the character is part of the key's event. chromedp.KeyEvent sends it
		// afterwards, so that it could also press whatever has got the focus.
		enter := input.DispatchKeyEventParams{Type: "keyDown", Key: "Enter", Text: "\r", WindowsVirtualKeyCode: 13}
		_, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, enter)
		assert.Must(t, err)
	}
	wantInWindow := func(selector string) {
		t.Helper()
		b.has(fmt.Sprintf("document.activeElement.matches(%q)", selector), "true")
		const isInWindow = "(({ top, bottom }) => top > -1 && bottom < innerHeight + 1)(document.activeElement.getBoundingClientRect())"
		assert.Equal(t, selector+" is in the window", eval[bool](b, isInWindow), true)
	}

	for range 2 { // The second time, the panel is open already.
		press(".lane a")
		wantInWindow("#who .close")
	}

	press("#moreservices button")
	wantInWindow(`#services [href$="/web12"]`)
	press("#moreservices button")
	wantInWindow("#moreservices button")

	b.click("#maps a")
	press("#entries button")
	b.says("entries", "the end")
	wantInWindow("#entries button")
}
