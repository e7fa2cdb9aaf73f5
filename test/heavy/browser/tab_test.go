//go:build unix

package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A tab fails its test on any message of the console: exceptions and violations of the policy are there.
type tab struct {
	t   testing.TB
	ctx context.Context

	mu       sync.Mutex
	messages string
}

func newTab(t testing.TB, more ...chromedp.ExecAllocatorOption) *tab {
	path, err := exec.LookPath("chromium")
	assert.Must(t, err)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU)
	options = append(options, more...)
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &tab{t: t, ctx: ctx}
	b.do(chromedp.Navigate("about:blank"), chromedp.EmulateViewport(1280, 900))
	console := chromedp.Console(ctx)
	go func() {
		for m, err := range console {
			// Agents are stopped and tokens are missing on purpose.
			if err == nil && !strings.HasPrefix(m.Text, "Failed to load resource") {
				b.mu.Lock()
				b.messages += m.Text + "\n"
				b.mu.Unlock()
			}
		}
	}()
	t.Cleanup(func() {
		if text := b.takeMessages(); text != "" {
			t.Errorf("the console has:\n%s", text)
		}
	})
	return b
}

func (b *tab) takeMessages() (text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	text, b.messages = b.messages, ""
	return text
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	assert.Must(b.t, chromedp.Do(b.ctx, steps...))
}

func eval[T any](b *tab, script string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script))
	assert.Must(b.t, err)
	return v
}

func (b *tab) has(expression, want string) {
	b.t.Helper()
	until(b.t, want, func() string { return eval[string](b, "String("+expression+")") })
}

func (b *tab) says(id, want string) {
	b.t.Helper()
	b.has(fmt.Sprintf("document.getElementById(%q).innerText", id), want)
}

// tabTo presses the Tab key until an element has the focus.
func (b *tab) tabTo(selector string) {
	b.t.Helper()
	for range 100 {
		if b.do(chromedp.KeyEvent("\t")); eval[bool](b, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			return
		}
	}
	b.t.Fatalf("the Tab key does not reach %s", selector)
}

// fits checks the page at three widths. It saves pictures in both themes in the directory $SCREENSHOTS.
func (b *tab) fits(name string) {
	b.t.Helper()
	for _, width := range []int64{360, 500, 1280} {
		b.do(chromedp.EmulateViewport(width, 900))
		if got := eval[int64](b, "document.documentElement.scrollWidth"); got > width {
			b.t.Errorf("%s: the page has %d px in a window of %d", name, got, width)
		}
		const cut = `[...document.querySelectorAll(".named button")].filter((e) => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight)`
		if got := eval[string](b, cut+".map((e) => e.innerText).join()"); got != "" {
			b.t.Errorf("%s: at %d px these names are cut off: %s", name, width, got)
		}
		if dir := os.Getenv("SCREENSHOTS"); dir != "" {
			b.savePictures(filepath.Join(dir, fmt.Sprintf("%s-%d", name, width)))
		}
	}
}

func (b *tab) savePictures(prefix string) {
	b.t.Helper()
	for _, theme := range []string{"dark", "light"} {
		b.useTheme(theme)
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		assert.Must(b.t, err)
		assert.Must(b.t, os.WriteFile(prefix+"-"+theme+".png", png, 0o600))
	}
}

// useTheme overrides the preference of the desktop with "light" or "dark".
func (b *tab) useTheme(theme string) {
	b.t.Helper()
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}}
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
	assert.Must(b.t, err)
	b.has(`matchMedia("(prefers-color-scheme: `+theme+`)").matches`, "true")
}
