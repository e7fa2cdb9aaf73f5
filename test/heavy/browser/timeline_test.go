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
