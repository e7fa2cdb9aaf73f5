//go:build unix

package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageOfAProgramBelowAPrefix(t *testing.T) {
	b, program := newTab(t), build(t, "./examples/admin")
	c := &cluster{t: t, selkie: build(t, "./cmd/selkie")}
	t.Setenv("SELKIE_ADMIN_TOKEN", "a-token-of-the-test")
	url := start(t, program, "127.0.0.1:0", "127.0.0.1:0").addr
	t.Setenv("SELKIE_ADMIN", url)
	seed := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(c.run("members"))
	start(t, program, "127.0.0.1:0", "127.0.0.1:0", seed)
	killed := start(t, program, "127.0.0.1:0", "127.0.0.1:0", seed)

	b.do(chromedp.Navigate(strings.TrimSuffix(url, "/") + "#token=a-token-of-the-test"))
	b.says("headline", "All 3 members are alive")
	c.prints("3 members: each reaches all others", "reachability")
	killed.Kill()
	b.says("headline", " is down")
	b.says("lanes", "Reported first by")
	b.tabTo("#ask")
	b.do(chromedp.KeyEvent("\r"))
	b.says("reachsay", "2 members answered. All that answered reach each other.")
	b.fits("embedded")

	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", " is down")
}

func TestPageOfAProgramWithoutATokenGivesTheReason(t *testing.T) {
	program := start(t, build(t, "./admin/testdata/locked"))
	b := newTab(t)
	for _, hash := range []string{"", "#token=a-token-of-the-test"} {
		b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(program.addr+hash))
		b.says("failure", "this program serves only its probes: set admin.Options.Token")
		assert.Equal(t, "the dialog is open", eval[bool](b, `document.getElementById("login").open`), false)
		assert.Equal(t, "the title", eval[string](b, "document.title"), "The agent refuses access")
		b.says("headline", "The agent refuses access")
	}
	b.fits("locked")
}
