//go:build unix

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// narrowTexts lists the long names that break into lines of less than 200 px.
const narrowTexts = `[...document.querySelectorAll("#grid button, #story dt, #story dd, #services b, #endpoints a, #entries code")]
	.filter((e) => e.checkVisibility() && e.innerText.length > 40 && e.getBoundingClientRect().width < 200)
	.map((e) => e.outerHTML).join("\n")`

func TestPageGivesLongNamesRoom(t *testing.T) {
	const name = "payments-reconciliation-worker-eu-west-1-7d9f8b6c5d-x2k4q"
	b, c := newTab(t), newCluster(t, "well")
	c.start("long", "--name", name, "--service", name+"=8001", "--service", "web=8002", "--tag", name+"="+name)
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("long.sock"), strings.Repeat("a reason ", 12))
	c.run("map", "set", "m", name, "value")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	for _, panel := range [][2]string{{"#grid .drained", "who"}, {"#services a", "endpoints"}, {"#maps a", "entries"}} {
		b.click(panel[0])
		b.says(panel[1], name)
		for _, width := range []int64{390, 900, 1280} {
			b.do(chromedp.EmulateViewport(width, 900))
			assert.Equal(t, "narrow texts", eval[string](b, narrowTexts), "")
		}
		b.fits("long-" + panel[1])
	}
}

// faintTiles gives a tile each combination of a colour and a state. It lists those whose text has
// a contrast below 4.5, which WCAG 2 requires, with the background or with the stripes of a drain.
const faintTiles = `{
	const tile = document.querySelector("#grid button"), original = tile.className, faint = [];
	const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
	const luminance = (...layers) => {
		for (canvas.fillStyle of layers) canvas.fillRect(0, 0, 1, 1);
		const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((x) => x / 255)
			.map((x) => (x <= 0.04045 ? x / 12.92 : ((x + 0.055) / 1.055) ** 2.4));
		return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
	};
	const card = getComputedStyle(document.getElementById("now")).backgroundColor;
	const active = ["alive", "suspect", "alive failing", "alive avoided"];
	for (const shade of ["", "t0", "t1", "t2", "t3", "t4", "t5", "t6", "t7"]) {
		for (const state of [...active, ...active.map((x) => x + " drained"), "down", "left", "moved"]) {
			tile.className = shade + " " + state;
			const { color, backgroundColor, backgroundImage } = getComputedStyle(tile);
			const stripe = backgroundImage.match(/color\(.*?\)/)?.[0] ?? "transparent";
			for (const layer of ["transparent", stripe]) {
				const ratio = luminance(color) / luminance(card, backgroundColor, layer);
				if (Math.max(ratio, 1 / ratio) < 4.5) faint.push(tile.className + ": " + Math.max(ratio, 1 / ratio).toFixed(1));
			}
		}
	}
	tile.className = original;
	faint.join("\n");
}`

func TestPageHasReadableTiles(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	for _, name := range strings.Fields("a b c d e f g") {
		c.start(name, "--tag", "rack="+name)
	}
	c.prints("is drained", "drain", "--admin", "unix://"+c.path("d.sock"))
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr))
	b.says("grid", "g")
	b.choose("colour", "rack")
	for _, theme := range []string{"dark", "light"} {
		b.useTheme(theme)
		assert.Equal(t, "faint tiles in "+theme, eval[string](b, faintTiles), "")
	}
	b.fits("colours")
}

// faintTexts lists the texts of the survey and the headings whose contrast is below 4.5.
const faintTexts = `{
	const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
	const ancestors = (e) => (e ? [...ancestors(e.parentElement), getComputedStyle(e)] : []);
	const luminance = (styles, ink) => {
		canvas.globalAlpha = 1;
		for (const style of styles) {
			canvas.globalAlpha *= style.opacity;
			canvas.fillStyle = style.backgroundColor;
			canvas.fillRect(0, 0, 1, 1);
		}
		canvas.fillStyle = ink;
		canvas.fillRect(0, 0, 1, 1);
		const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((x) => x / 255)
			.map((x) => (x <= 0.04045 ? x / 12.92 : ((x + 0.055) / 1.055) ** 2.4));
		return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
	};
	[...document.querySelectorAll("#matrix :is(th, td), #grid :is(h3, button), .lane p, dt")].filter((e) => {
		const ratio = luminance(ancestors(e), getComputedStyle(e).color) / luminance(ancestors(e), "transparent");
		return Math.max(ratio, 1 / ratio) < 4.5;
	}).map((e) => e.innerText).join();
}`

func TestPageHasAReadableSurvey(t *testing.T) {
	b, c := newTab(t), newCluster(t)
	c.start("long", "--name", "payments-reconciliation-worker-eu-west-1-production-7d9f8b6c5d-x2k4qz")
	c.start("wide", "--name", "東京本社")
	b.do(chromedp.Navigate(start(t, c.selkie, "see").addr), chromedp.EmulateViewport(360, 700))
	b.says("headline", "All 3 members are alive")
	b.click("#ask")
	b.says("matrix", "東京本社")
	const firstCell = `document.querySelector("#matrix td").getBoundingClientRect()`
	assert.Equal(t, "a cell is in the window", eval[bool](b, firstCell+".right < innerWidth"), true)
	assert.Equal(t, "the head is low", eval[bool](b, `document.querySelector("#matrix tr").offsetHeight < 200`), true)
	assert.Equal(t, "the rotation", eval[string](b, `getComputedStyle(document.querySelector(".to span")).rotate`), "none")
	b.fits("survey")

	wantContrast := func(what string) {
		for _, theme := range []string{"dark", "light"} {
			b.useTheme(theme)
			assert.Equal(t, what+" in "+theme, eval[string](b, faintTexts), "")
		}
		b.fits(what)
	}
	c.agents["wide"].Kill()
	b.says("reachsay", "This result is outdated")
	wantContrast("faint-survey")
	c.agents["observer"].Kill()
	b.says("live", "The agent does not answer")
	wantContrast("faint-page")
}
