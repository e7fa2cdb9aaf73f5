//go:build unix

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// ordinary has a full-width space, a no-break space, the Persian half-space and a joined emoji.
const ordinary = "東京\u3000本社 10\u00a0kg می\u200cخواهم 👩\u200d💻"

func TestPageShowsAndFindsOrdinaryTextAsItIs(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("wide", "--name", ordinary, "--tag", "note="+ordinary, "--service", "web=8001")
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("wide.sock"), "for "+ordinary)
	c.run("map", "set", ordinary, ordinary, "is "+ordinary)
	c.run("map", "set", ordinary, "hidden", "a\u202eb\x1b web\u200d1")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("grid", ordinary)
	b.says("drains", ordinary+" is drained: for "+ordinary)
	b.says("lanes", "for "+ordinary)

	for _, text := range append(strings.Split(ordinary, " "), ordinary, "10 kg") {
		b.fill("find", text)
		b.says("found", "1 of 2 found")
	}
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("who", "note\n"+ordinary)
	b.says("who", "not usable: drained: for "+ordinary)
	b.click("#services a")
	b.says("endpoints", "drained: for "+ordinary)

	b.click("#maps a")
	b.says("mapname", ordinary)
	b.says("entries", `a\u202eb\x1b web\u200d1`)
	b.fill("key", ordinary)
	b.says("range", "1–1 of 1")
	b.says("entries", "is "+ordinary)
	b.fits("ordinary")

	c.agents["wide"].Kill()
	b.says("headline", ordinary)
	b.says("lanes", "Reported first by")
	b.click("#compare")
	b.says("access", ordinary)
	b.lacks("document.body.innerText", `\u3000`)
}

func TestPageShowsALongValueToItsEnd(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.run("map", "set", "m", "binary", strings.Repeat("\x01", 99)+"\x02")
	c.run("map", "set", "m", "text\x1b", strings.Repeat("<b>word</b> ", 250)+"the end")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.click("#maps a")
	b.says("entries", "Show all 3,007 bytes")
	b.lacks("document.body.innerText", "the end")
	b.fits("cut-value")

	b.tabTo("#entries button")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("entries", "01 01 02")
	b.tabTo("#entries tr:last-child button")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("entries", "<b>word</b> the end")
	b.has("document.activeElement.innerText", "Show less")
	b.fits("whole-value")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("entries", "Show all 3,007 bytes")
}

func TestPageSearchesMembers(t *testing.T) {
	b, c := newTab(t), newCluster(t, "old-web-1", "web-1", "web-10")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 4 members are alive")
	for _, search := range [][2]string{{"WEB-1", "web-1"}, {"zone=eu-a web", "web-10"}, {"web", "web-1"}, {"1 old", "old-web-1"}} {
		b.fill("find", search[0])
		b.do(chromedp.KeyEvent(kb.Enter))
		assert.Equal(t, search[0], eval[string](b, "location.hash"), "#/members/"+c.agents[search[1]].addr)
	}
	b.says("found", "1 of 4 found")
	b.fill("find", "web nothing")
	b.says("found", "No member matches")
	b.fits("no-match")

	// The first Escape clears the search, and the second one closes the panel.
	b.do(chromedp.KeyEvent(kb.Escape))
	b.has(`document.getElementById("found").innerText === ""`, "true")
	b.has("location.hash", "#/members/")
	b.do(chromedp.KeyEvent(kb.Escape))
	b.has(`document.getElementById("who").hidden`, "true")
}

// fill gives a field the focus, and replaces its text as pasting would.
func (b *tab) fill(id, text string) {
	b.t.Helper()
	field := fmt.Sprintf("document.getElementById(%q)", id)
	eval[bool](b, fmt.Sprintf(`%[1]s.focus(), %[1]s.select(), document.execCommand("insertText", false, %q)`, field, text))
}

// lacks fails if an expression contains a text now.
func (b *tab) lacks(expression, text string) {
	b.t.Helper()
	if got := eval[string](b, expression); strings.Contains(got, text) {
		b.t.Errorf("the page has %q:\n%s", text, got)
	}
}

func TestPageFindsAccentsInBothSpellings(t *testing.T) {
	const composed, decomposed = "caf\u00e9", "cafe\u0301"
	b, c := newTab(t), newCluster(t)
	c.start("first", "--tag", "place="+composed)
	c.start("second", "--tag", "place="+decomposed)
	for _, key := range []string{composed, decomposed, "tea"} {
		c.run("map", "set", "m", key, "value")
	}
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.click("#maps a")
	for _, text := range []string{composed, decomposed} {
		b.fill("find", text)
		b.says("found", "2 of 3 found")
		b.fill("key", "tea")
		b.says("range", "1–1 of 1")
		b.fill("key", text)
		b.says("range", "1–2 of 2")
	}
}

func TestPageTellsATabFromItsEscape(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.run("map", "set", "m", "a\tb", "one\ttwo")
	c.run("map", "set", "m", `a\tb`, `one\ttwo`)
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.click("#maps a")
	b.says("range", "1–2 of 2")
	cells := eval[[]string](b, `[...document.querySelectorAll("#entries td")].map((e) => e.innerText)`)
	assert.Equal(t, "the cells", cells, []string{`a\tb` + "\ninvisible characters are escaped", "one\ttwo", `a\tb`, `one\ttwo`})
	b.fits("tab")
}

func TestPageShowsTagsInFull(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("long", "--tag", "note="+strings.Repeat("<b>word</b> ", 30)+"the end")
	var tags []string
	for i := range 40 {
		tags = append(tags, "--tag", fmt.Sprintf("tag%02d=value", i))
	}
	c.start("many", tags...)
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	for _, member := range [][2]string{{"many", "tag39"}, {"long", "<b>word</b> the end"}} {
		b.click("#grid [title^=" + member[0] + "]")
		b.says("story", member[0]+" (")
		b.lacks("document.body.innerText", member[1])
		b.click("#story button")
		b.says("story", member[1])
		b.fits("tags-" + member[0])
		b.click("#story button")
		b.says("story", "Show the tags in full")
	}
	b.click("#grid .self")
	b.says("story", "observer (")
	b.lacks("document.body.innerText", "the tags")
}
