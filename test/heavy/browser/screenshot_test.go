//go:build unix

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// TestScreenshot takes the manual's picture of the web UI, and writes it to the file $WEB_UI_PNG.
func TestScreenshot(t *testing.T) {
	file := os.Getenv("WEB_UI_PNG")
	if file == "" {
		t.Skip("'make screenshots' runs this test")
	}
	const width, maxBytes = 1200, 200_000
	b, c := newTab(t), newShop(t)
	b.do(chromedp.EmulateViewport(width, 900), chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.useTheme("light")
	b.says("headline", "All 9 members are alive")
	c.run("map", "set", "settings", "rate-limit", "200")
	c.run("map", "set", "settings", "banner", "Sale!")
	for _, member := range []string{"web-3", "web-2"} {
		agenttest.Start(t, "lead", exec.CommandContext(t.Context(), c.selkie, "lead", "--admin", "unix://"+c.path(member+".sock"), "reports", "--", "sleep", "600"))
		b.says("holders", "web-3")
	}
	b.has(`parseFloat(document.querySelector(".lane rect.held")?.getAttribute("width")) > 20`, "true")

	c.prints("is drained", "drain", "--admin", "unix://"+c.path("api-2.sock"), "kernel update")
	c.agents["web-3"].Kill()
	b.says("headline", "web-3 is down")
	// The time axis spans a minute, so the outage needs a while to become a visible bar.
	b.has(`parseFloat(document.querySelector(".lane rect.down")?.getAttribute("width")) > 30`, "true")
	showsTheShop(b)
	showsNothingLocal(b, c)

	height := eval[int64](b, `Math.floor(document.getElementById("reach").getBoundingClientRect().top) - 1`)
	b.do(chromedp.EmulateViewport(width, height))
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	assert.Must(t, err)
	if len(png) > maxBytes {
		t.Fatalf("the picture has %d bytes, want at most %d", len(png), maxBytes)
	}
	assert.Must(t, os.WriteFile(file, png, 0o600))
}

// newShop starts nine agents in three zones. Unlike those of newCluster they have the default
// timing, so that the picture shows the times that a user would see. The one called web-1 is asked.
func newShop(t *testing.T) *cluster {
	c := &cluster{t, build(t, "./cmd/selkie"), t.TempDir(), make(map[string]process)}
	t.Setenv("TZ", "UTC")
	t.Setenv("SELKIE_ADMIN", "unix://"+c.path("web-1.sock"))
	c.run("keygen", c.path("key"))
	for _, service := range []string{"web=8080", "api=9000", "cache=6379"} {
		role, _, _ := strings.Cut(service, "=")
		for i, zone := range []string{"eu-west-1a", "eu-west-1b", "eu-west-1c"} {
			name := fmt.Sprintf("%s-%d", role, i+1)
			args := []string{
				"agent", "--cluster", "shop", "--name", name, "--tag", "zone=" + zone, "--service", service,
				"--bind", "127.0.0.1:0", "--admin", "unix://" + c.path(name+".sock"), "--key-file", c.path("key"),
			}
			if role == "api" {
				args = append(args, "--voters", "api-1,api-2,api-3", "--data-dir", c.path(name))
			}
			if seed, ok := c.agents["web-1"]; ok {
				args = append(args, "--join", seed.addr)
			}
			c.agents[name] = start(t, c.selkie, args...)
		}
	}
	return c
}

func showsTheShop(b *tab) {
	b.says("live", "live")
	b.says("headline", "web-3 is down")
	b.has(`[...document.querySelectorAll("#grid h3")].map((e) => e.innerText.replace(/\s+/g, " "))`,
		"eu-west-1a 3 of 3 alive,eu-west-1b 3 of 3 alive,eu-west-1c 2 of 3 alive")
	b.has(`document.querySelector("#grid .drained")?.title`, "api-2: alive, drained")
	b.says("subline", "1 failure detected since")
	b.says("legend", "this agent")
	b.says("drains", "api-2 is drained: kernel update")
	b.has(`[...document.querySelectorAll("#services .share")].map((e) => e.querySelector("b").innerText + " " + e.querySelector("span").innerText).sort()`,
		"api 2 of 3,cache 3 of 3,web 2 of 3")
	b.says("lanes", "its process is gone")
	b.has(`"lanes: " + [...document.querySelectorAll(".lane .name")].map((e) => e.innerText) + "."`, "lanes: reports,web-3,api-2.")
	b.says("maps", "settings 2 keys")
}

// showsNothingLocal fails if the part in the picture names this machine or a directory on it.
func showsNothingLocal(b *tab, c *cluster) {
	host, err := os.Hostname()
	assert.Must(b.t, err)
	text := eval[string](b, `[...document.querySelectorAll("header, .answer, #now, #work, #leases, #data, #past")].map((e) => e.innerText).join("\n")`)
	if strings.Contains(text, c.dir) || slices.Contains(strings.Fields(text), host) {
		b.t.Fatalf("the page shows the directory %s or the host name %s:\n%s", c.dir, host, text)
	}
}
