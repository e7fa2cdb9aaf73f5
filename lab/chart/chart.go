// Package chart draws figures of experiments as SVG, without scripts.
package chart

import (
	"cmp"
	"fmt"
	"html"
	"math"
	"strings"

	"github.com/selkie-go/selkie/lab/experiment"
)

// style is the style sheet of a figure.
const style = `
.chart { display: block; width: 100%; height: auto; overflow: visible; font: 13px system-ui, "Segoe UI", Roboto, "Helvetica Neue", sans-serif; }
`

// The approximate size of text, and the least distance between labels, in pixels.
const (
	charWidth  = 7.0
	lineHeight = 16.0
	xTickEvery = 60.0
	yTickEvery = 45.0
)

// A drawing is an SVG picture under construction.
type drawing struct {
	strings.Builder
	figure                   experiment.Figure
	looks                    []look
	x, y                     *scale
	width, height            float64
	left, right, top, bottom float64
	hasBars, isEmpty         bool
	places                   int     // how many marks may stand side by side
	tilted                   bool    // the names on the x axis are drawn at an angle
	slot                     float64 // width of one bar, or of one group of bars
}

// SVG returns a figure as a picture of the given size. All texts are escaped.
func SVG(f experiment.Figure, width, height int) string {
	d := &drawing{figure: f, looks: looks(f.Series), width: float64(width), height: float64(height)}
	fmt.Fprintf(d, `<svg class="chart" viewBox="0 0 %d %d" role="img" aria-label="%s">`, width, height, html.EscapeString(f.Title))
	d.lay()
	d.grid()
	d.marks()
	d.WriteString("</svg>")
	return d.String()
}

// File returns a figure as a complete SVG file, with its title, description and legend.
func File(f experiment.Figure, width, height int) string {
	const line, left = 20, 10
	var b strings.Builder
	head := 2*line + line*len(Legend(f))
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d"><style>%[3]s text { font: 13px system-ui, sans-serif; }</style><rect width="100%%" height="100%%" fill="#fff"/>`,
		width+2*left, height+head+line, style)
	fmt.Fprintf(&b, `<desc>%s</desc>`, html.EscapeString(f.Text))
	fmt.Fprintf(&b, `<text x="%d" y="%d" font-weight="bold">%s</text>`, left, line, html.EscapeString(f.Title))
	for i, entry := range Legend(f) {
		y := line*(i+2) - 12
		fmt.Fprintf(&b, `<g transform="translate(%d %d)">%s<text x="40" y="12">%s</text></g>`, left, y, entry.Swatch, html.EscapeString(entry.Name))
	}
	drawing := strings.Replace(SVG(f, width, height), "<svg ", fmt.Sprintf(`<svg width="%[1]d" height="%[2]d" style="width: %[1]dpx; height: %[2]dpx" `, width, height), 1)
	fmt.Fprintf(&b, `<g transform="translate(%d %d)">%s</g>`, left, head, drawing)
	fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text>`, left, head, html.EscapeString(f.Y.Label))
	fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text></svg>`, width, head+height+line/2, html.EscapeString(f.X.Label))
	return b.String()
}

// lay chooses the ranges of the axes and the position of the plot.
func (d *drawing) lay() {
	var xs, ys []float64
	for i, s := range d.figure.Series {
		for _, p := range d.points(s) {
			xs, ys = append(xs, p.x), append(ys, p.y)
		}
		d.places = max(d.places, d.looks[i].beside+1)
		d.hasBars = d.hasBars || s.Mark == experiment.MarkBars
	}
	d.isEmpty = len(xs) == 0
	d.x, d.y = span(d.figure.X, xs), span(d.figure.Y, ys)
	d.y.begin(0.5)
	if d.hasBars {
		d.y.begin(1) // the length of a bar must be proportional to its value
	}
	d.y.pad(0.05)
	if d.hasBars && d.y.Log {
		d.y.least = math.Floor(d.y.least) // the smallest bar must be visible
	}
	gap := d.barGap()
	switch {
	case len(d.x.Names) > 0:
	case gap > 0: // room for half a bar on both sides
		d.x.least, d.x.most = d.x.least-gap/2, d.x.most+gap/2
	default:
		d.x.begin(0.2)
		d.x.pad(0.03)
	}
	d.top, d.right = 12, d.width-16
	d.roomForLabels()
	d.x.from, d.x.to = d.left, d.right
	d.y.from, d.y.to = d.bottom, d.top
	gap = cmp.Or(gap, 1)
	d.slot = gap / (d.x.most - d.x.least) * (d.right - d.left)
}

// roomForLabels sets the left and lower margins. Names that do not fit side by side
// are tilted.
func (d *drawing) roomForLabels() {
	d.left = 24
	for _, t := range d.y.ticks(int(d.height / yTickEvery)) {
		d.left = max(d.left, textWidth(t.label)+14)
	}
	d.bottom = d.height - lineHeight - 10
	if len(d.x.Names) == 0 {
		return
	}
	longest := 0.0
	for _, name := range d.x.Names {
		longest = max(longest, textWidth(name))
	}
	if longest+8 <= (d.right-d.left)/float64(len(d.x.Names)) {
		return
	}
	const angle = tilt * math.Pi / 180
	d.tilted = true
	d.bottom = d.height - min(longest*math.Sin(angle)+lineHeight+8, d.height/2)
	d.left = max(d.left, min(longest*math.Cos(angle)-8, d.right/3))
}

// tilt is the angle of long names, in degrees.
const tilt = 35

func textWidth(text string) float64 { return charWidth * float64(len([]rune(text))) }

// barGap returns the least distance between two bars of a series, in steps of
// the axis, or 0 if there are no bars.
func (d *drawing) barGap() float64 {
	gap := math.Inf(1)
	found := false
	for _, s := range d.figure.Series {
		if s.Mark != experiment.MarkBars {
			continue
		}
		before := math.Inf(-1)
		for _, p := range d.points(s) {
			found = true
			if at := d.x.steps(p.x); at > before {
				gap = min(gap, at-before)
				before = at
			}
		}
	}
	switch {
	case len(d.x.Names) > 0 || found && math.IsInf(gap, 0):
		return 1
	case !found:
		return 0
	}
	return gap
}

// grid draws the axes: lines at the ticks, and labels.
func (d *drawing) grid() {
	for _, t := range d.y.ticks(int(d.height / yTickEvery)) {
		at := d.y.at(t.value)
		d.rule(t, d.left, at, d.right, at)
		if t.label != "" {
			d.label(d.left-8, at+4, "end", "", t.label)
		}
	}
	for _, t := range d.x.ticks(int((d.right - d.left) / xTickEvery)) {
		at := d.x.at(t.value)
		if !d.grouped() {
			d.rule(t, at, d.top, at, d.bottom)
		}
		switch {
		case t.label == "":
		case d.tilted:
			d.label(at+4, d.bottom+lineHeight, "end", fmt.Sprintf(` transform="rotate(-%d %.1f %.1f)"`, tilt, at+4, d.bottom+lineHeight), t.label)
		default:
			d.label(at, d.bottom+lineHeight+4, "middle", "", t.label)
		}
	}
	fmt.Fprintf(d, `<path d="M%.1f %.1fV%.1fH%.1f" fill="none" stroke="#555"/>`, d.left, d.top, d.bottom, d.right)
	if d.isEmpty {
		d.label((d.left+d.right)/2, (d.top+d.bottom)/2, "middle", "", "nothing was observed")
	}
}

// rule draws the line of a tick through the plot.
func (d *drawing) rule(t tick, x1, y1, x2, y2 float64) {
	colour := "#ddd"
	if t.label == "" {
		colour = "#f0f0f0"
	}
	fmt.Fprintf(d, `<path d="M%.1f %.1fL%.1f %.1f" stroke="%s"/>`, x1, y1, x2, y2, colour)
}

func (d *drawing) label(x, y float64, anchor, more, text string) {
	fmt.Fprintf(d, `<text x="%.1f" y="%.1f" text-anchor="%s" fill="#333"%s>%s</text>`, x, y, anchor, more, html.EscapeString(text))
}
