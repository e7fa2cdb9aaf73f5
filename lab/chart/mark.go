package chart

import (
	"fmt"
	"strings"

	"github.com/selkie-go/selkie/lab/experiment"
)

// A point is a value of a series that can be drawn.
type point struct{ x, y float64 }

// points returns the values of a series that can be drawn.
func (d *drawing) points(s experiment.Series) (all []point) {
	for i := range min(len(s.X), len(s.Y)) {
		if shows(d.figure.X, s.X[i]) && shows(d.figure.Y, s.Y[i]) {
			all = append(all, point{s.X[i], s.Y[i]})
		}
	}
	return all
}

// marks draws the series. Expected values are above lines and bars, and below large dots.
func (d *drawing) marks() {
	order := []experiment.SeriesMark{experiment.MarkBars, experiment.MarkLine, experiment.MarkPoints, experiment.MarkTheory}
	if d.grouped() {
		order = []experiment.SeriesMark{experiment.MarkBars, experiment.MarkTheory, experiment.MarkLine, experiment.MarkPoints}
	}
	for _, mark := range order {
		for i, s := range d.figure.Series {
			if s.Mark != mark {
				continue
			}
			switch {
			case mark == experiment.MarkBars:
				d.bars(i, s)
			case mark == experiment.MarkPoints:
				d.dots(i, s, d.dotSize(s))
			case mark == experiment.MarkTheory && d.grouped():
				d.dashes(i, s)
			case mark == experiment.MarkTheory:
				d.line(i, s, `stroke-width="1.8" stroke-dasharray="6 4"`)
			default:
				d.line(i, s, `stroke-width="3" stroke-opacity=".8" stroke-linejoin="round" stroke-linecap="round"`)
				if len(s.X) <= fewPoints {
					d.dots(i, s, 7)
				}
			}
		}
	}
}

// grouped reports whether the x axis has separate groups: names or bars.
func (d *drawing) grouped() bool { return d.hasBars || len(d.x.Names) > 0 }

// place returns the position of a value and the width of its mark. Marks with the same name are drawn
// side by side.
func (d *drawing) place(series int, p point) (x, y, width float64) {
	x, y = d.x.at(p.x), d.y.at(p.y)
	group := d.slot * 0.84
	beside := d.looks[series].beside
	if beside < 0 || !d.grouped() || d.figure.Series[series].Mark == experiment.MarkLine {
		return x, y, group
	}
	width = group / float64(d.places)
	return x - group/2 + width*(float64(beside)+0.5), y, width
}

// base returns where bars begin.
func (d *drawing) base() float64 {
	if d.y.Log {
		return d.bottom
	}
	return min(max(d.y.at(0), d.top), d.bottom)
}

// bars draws a bar for each value.
func (d *drawing) bars(i int, s experiment.Series) {
	for _, p := range d.points(s) {
		x, y, width := d.place(i, p)
		upper, lower := min(y, d.base()), max(y, d.base())
		fmt.Fprintf(d, `<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" fill="%s"/>`, x-width*0.46, upper, width*0.92, max(lower-upper, 1), d.looks[i].colour)
	}
}

// dashes draws a short line for each expected value, as wide as the measured mark.
func (d *drawing) dashes(i int, s experiment.Series) {
	var path strings.Builder
	for _, p := range d.points(s) {
		x, y, width := d.place(i, p)
		fmt.Fprintf(&path, "M%.1f %.1fh%.1f", x-width*0.46, y, width*0.92)
	}
	// The light line below makes them visible on a bar.
	fmt.Fprintf(d, `<path d="%[1]s" fill="none" stroke="#fff" stroke-width="3.6"/><path d="%[1]s" fill="none" stroke="%[2]s" stroke-width="2.4" stroke-dasharray="6 3"/>`, path.String(), d.looks[i].colour)
}

// line connects the values. A value that cannot be drawn leaves a gap.
func (d *drawing) line(i int, s experiment.Series, how string) {
	var path strings.Builder
	to, last := "M", ""
	for n := range min(len(s.X), len(s.Y)) {
		if !shows(d.figure.X, s.X[n]) || !shows(d.figure.Y, s.Y[n]) {
			to = "M"
			continue
		}
		at := fmt.Sprintf("%.1f %.1f", d.x.at(s.X[n]), d.y.at(s.Y[n]))
		if to == "L" && at == last {
			continue
		}
		path.WriteString(to + at)
		to, last = "L", at
	}
	if path.Len() > 0 {
		fmt.Fprintf(d, `<path d="%s" fill="none" stroke="%s" %s/>`, path.String(), d.looks[i].colour, how)
	}
}

// fewPoints is the largest number of points that get large dots.
const fewPoints = 24

// dotSize returns the size of the dots. Many dots are smaller.
func (d *drawing) dotSize(s experiment.Series) float64 {
	switch {
	case len(s.X) <= fewPoints:
		return 9
	case len(s.X) <= 200:
		return 6
	default:
		return 3
	}
}

// dots draws a dot for each value. They are one path, as there may be many.
func (d *drawing) dots(i int, s experiment.Series, size float64) {
	var path strings.Builder
	last := ""
	for _, p := range d.points(s) {
		x, y, _ := d.place(i, p)
		if at := fmt.Sprintf("M%.1f %.1fh0", x, y); at != last {
			path.WriteString(at)
			last = at
		}
	}
	if path.Len() > 0 {
		fmt.Fprintf(d, `<path d="%s" fill="none" stroke="%s" stroke-width="%.0f" stroke-linecap="round"/>`, path.String(), d.looks[i].colour, size)
	}
}
