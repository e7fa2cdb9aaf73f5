//go:build unix

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

const commit = "1234567890abcdef1234567890abcdef12345678"

func TestPageShowsAVersionOnOneLineWithItsCommitOnce(t *testing.T) {
	const version = "v0.6.0+20270101120000.g1234567"
	b, c := newTab(t), newCluster(t)
	// The commit is part of the stamp, because that of the checkout differs or is missing.
	c.selkie = build(t, "./cmd/selkie", "-buildvcs=false", "-ldflags=-X 'github.com/selkie-go/selkie.packageVersion="+version+" "+commit+"'")
	c.agents["observer"].Stop()
	c.start("observer")
	c.start("well")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	eval[bool](b, `location.hash = "#/members/well", true`)
	b.says("who", version)
	b.fits("version")
	for _, width := range []int64{390, 820, 1280} {
		b.do(chromedp.EmulateViewport(width, 900))
		for _, id := range []string{"who", "versions"} {
			got := eval[string](b, fmt.Sprintf(`(%s)(%q, %q)`, describeText, id, version))
			assert.Equal(t, fmt.Sprintf("#%s at %d px", id, width), got, "selkie "+version+", lines: 1")
		}
	}
}

// describeText finds the text node in an element that contains a text, and counts its lines.
const describeText = `(id, text) => {
	const walker = document.createTreeWalker(document.getElementById(id), NodeFilter.SHOW_TEXT), range = new Range();
	while (walker.nextNode() && !walker.currentNode.data.includes(text));
	range.selectNode(walker.currentNode);
	return range + ", lines: " + range.getClientRects().length;
}`

func TestPageShortensTheVersionOfEachKindOfBuild(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	eval[bool](b, `import("./page/dom.js").then((dom) => { window.dom = dom; }), true`)
	b.has("typeof window.dom", "object")
	for name, want := range map[string]string{
		"selkie v0.6.0":                                                          "selkie v0.6.0",
		"selkie v0.6.0 " + commit:                                                "selkie v0.6.0 1234567",
		"selkie (devel) " + commit + "+changes":                                  "selkie (devel) 1234567+changes",
		"selkie v0.6.0+20270101120000.g1234567 " + commit + "+changes":           "selkie v0.6.0+20270101120000.g1234567+changes",
		"selkie v0.0.0-20270101120000-1234567890ab " + commit:                    "selkie v0.0.0-20270101120000-1234567890ab",
		"selkie v0.0.0-20270101120000-1234567890ab+dirty " + commit + "+changes": "selkie v0.0.0-20270101120000-1234567890ab+dirty",
		"tag version=1234567 " + commit:                                          "tag version=1234567 " + commit,
	} {
		assert.Equal(t, name, eval[string](b, fmt.Sprintf("dom.shortVersion(%q)", name)), want)
	}
}
