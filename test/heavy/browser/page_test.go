//go:build unix

package browser

import (
	"net"
	"slices"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPageOfRealAgents(t *testing.T) {
	b := newTab(t)
	c := newCluster(t, "killed", "stopped", "restarted", "rekeyed", "well")
	c.start("markup", "--name", "<img src=x onerror=alert(1)>", "--tag", "constructor=<b>")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 7 members are alive")
	b.says("grid", "<img src=x")
	watched := c.watch()
	causeFailures(c, b)
	until(t, "Wrongly declared down", watched)
	useKeyboard(b)
	b.fits("agents")
	t.Logf("\n%s\n%s\n%s", c.run("top"), c.run("why", "stopped"), c.run("members", "-o", "wide"))

	c.agents["observer"].Stop()
	b.says("live", "does not answer")
	c.start("observer")
	b.says("live", "live")
	b.says("lanes", "Wrongly declared down")
	c.prints("its process is gone", "why", "killed")
}

func causeFailures(c *cluster, b *tab) {
	c.agents["killed"].Kill()
	b.says("headline", "killed is down")
	b.says("lanes", "Reported first by")

	c.agents["stopped"].Signal(syscall.SIGSTOP)
	c.prints(" is down, ", "why", "stopped")
	c.agents["stopped"].Signal(syscall.SIGCONT)
	b.says("lanes", "Wrongly declared down")

	c.agents["restarted"].Kill()
	c.prints(" is down, ", "why", "restarted")
	c.start("restarted")
	b.says("lanes", "Rightly declared down")

	c.run("keygen", c.path("other"))
	c.agents["rekeyed"].Kill()
	c.start("rekeyed", "--key-file", c.path("other"))
	b.says("findings", c.agents["rekeyed"].addr+" uses key")
	b.says("lanes", "check its key")
	b.has(`document.querySelector(".share").innerText`, "5 of 5")
}

func useKeyboard(b *tab) {
	b.tabTo("#grid button")
	b.do(chromedp.KeyEvent(kb.ArrowRight), chromedp.KeyEvent(kb.Enter))
	b.says("who", "well (")

	// Focus and marked text survive updates.
	title := eval[string](b, `getSelection().selectAllChildren(document.querySelector(".cells .self")), document.getElementById("title").innerText`)
	b.has(`document.getElementById("title").innerText != "`+title+`"`, "true")
	b.has("getSelection().getRangeAt(0)", "observer")
	b.has("document.activeElement.title", "well: alive")

	b.do(chromedp.KeyEvent(kb.Escape))
	b.has(`document.getElementById("who").hidden`, "true")
	b.tabTo("#ask")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("reachsay", "5 members answered. All that answered reach each other. They list the same active members. Their clocks agree.")
	b.tabTo("#compare")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("access", "keys: unknown for members that are down: ")
	b.tabTo("#find")
	b.do(chromedp.KeyEvent("stopped" + kb.Enter))
	b.says("who", "Wrongly")
}

func TestPageShowsAMemberThatMoved(t *testing.T) {
	const name = "cache-eu-west-3"
	b, c := newTab(t), newCluster(t, "cache-eu-west-1", "cache-eu-west-2", "cache-eu-west-10", name)
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("headline", "All 5 members are alive")
	old := c.agents[name]
	old.Kill()
	b.says("headline", name+" is down")
	c.start("successor", "--name", name, "--tag", "version=2")
	b.says("headline", "All 5 members are alive; "+name+" has moved")
	b.has(`document.querySelector("#grid .moved").title`, "moved to "+c.agents["successor"].addr)
	b.says("versions", "no tag version")
	b.has(`getComputedStyle(document.querySelector("#versions .part")).fill === getComputedStyle(document.querySelector("#legend .suspect")).backgroundColor`, "false")
	b.tabTo("#find")
	b.do(chromedp.KeyEvent(name + kb.Enter))
	b.says("who", "It moved here from "+old.addr)
	b.fits("moved")
	c.prints("no longer lists "+name+" ("+old.addr, "forget", name)
}

func TestPageAtTheAdminEndpoint(t *testing.T) {
	b, selkie := newTab(t), build(t, "./cmd/selkie")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	assert.Must(t, l.Close())
	url := "http://" + l.Addr().String()
	t.Setenv("SELKIE_ADMIN_TOKEN", "secret")
	start(t, selkie, "agent", "--bind", "127.0.0.1:0", "--admin", url)
	b.do(chromedp.Navigate(url))
	b.has("document.activeElement.id", "token")
	b.do(chromedp.KeyEvent("secret" + kb.Enter))
	b.says("headline", "This agent is alone")
	if text := b.takeMessages(); text != "" {
		t.Error(text)
	}

	// A tab would notice a violation and an exception.
	eval[bool](b, `document.body.setAttribute("style", "color: red"), true`)
	until(t, "Content Security Policy", b.takeMessages)
	eval[bool](b, `setTimeout(() => { throw new Error("planted") }), true`)
	until(t, "planted", b.takeMessages)
}

// browseAThousand uses the page of 1,000 simulated members until a partition is shown. It returns
// the milliseconds until the first picture, and those of each update in ascending order.
func browseAThousand(b *tab) (first float64, updates []float64) {
	b.do(chromedp.Navigate(start(b.t, build(b.t, "./lab"), "page", "--cut", "5s").addr))
	b.says("headline", "All 1,000 members are alive")
	first = eval[float64](b, `performance.getEntriesByName("first")[0].startTime`)
	eval[bool](b, `window.draws = [], new PerformanceObserver((l) => draws.push(...l.getEntries().map((e) => e.duration))).observe({ type: "measure" }), true`)
	b.says("maps", "users 100,000 keys")
	eval[bool](b, `location.hash = "#/maps/users", true`)
	b.says("range", "1–50 of 100,000")
	eval[bool](b, `document.getElementById("key").focus(), true`)
	b.do(chromedp.KeyEvent("0999"))
	b.says("range", "1–50 of 120")
	eval[bool](b, `document.querySelector("[data-list=services]").click(), true`)
	b.has(`document.querySelectorAll("#services .share").length`, "100")
	b.says("headline", "200 of 1,000 members are down, all with zone=eu-c")
	b.says("lanes", "on the side with 800 alive members")
	updates = eval[[]float64](b, "draws")
	slices.Sort(updates)
	return first, updates
}

func TestPageOfAThousand(t *testing.T) {
	b := newTab(t)
	if first, _ := browseAThousand(b); first > 1000 {
		t.Errorf("the first picture took %.0f ms, want at most 1000; is the machine busy?", first)
	}
	eval[bool](b, `document.querySelector("[data-list=services]").click(), true`)
	b.tabTo("#ask")
	b.fits("thousand")
}

// BenchmarkPageOfAThousand reports how long the page takes to draw an update. The slowest one
// follows the partition, and should stay near 100 ms on two cores.
func BenchmarkPageOfAThousand(b *testing.B) {
	var medians, slowest float64
	for b.Loop() {
		_, updates := browseAThousand(newTab(b))
		medians += updates[len(updates)/2]
		slowest += slices.Max(updates)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(medians/float64(b.N), "median-ms")
	b.ReportMetric(slowest/float64(b.N), "slowest-ms")
}
