// Command demosvg turns the output of 'selkie demo' into an animated SVG. Each line appears at the
// time that the demo printed in it. 'make picture' runs it.
package main

import (
	"errors"
	"fmt"
	"html"
	"io"
	"log"
	"os"
	"regexp"
	"strconv"
	"strings"
)

const (
	rowHeight = 18  // pixels
	width     = 720 // pixels
	before    = 1.5 // seconds before the run
	after     = 8   // seconds after it
)

// A line is a line of the terminal.
type line struct {
	at  float64 // seconds
	svg string
}

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	lines, err := parse(string(text))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := os.Stdout.WriteString(draw(lines)); err != nil {
		log.Fatal(err)
	}
}

// timed matches the time, the name of the step and the rest of a line.
var timed = regexp.MustCompile(`^( +(\d+\.\d+)s)(.{10})(.*)`)

// parse returns the lines to show. It leaves out empty lines and the reports of single agents, so that
// the whole run fits.
func parse(text string) ([]line, error) {
	if !strings.Contains(text, "Everything happened as it should.") {
		return nil, errors.New("the input is not that of a successful demo")
	}
	lines := []line{{0, "$ selkie demo"}}
	for s := range strings.SplitSeq(html.EscapeString(text), "\n") {
		m := timed.FindStringSubmatch(s)
		switch {
		case s == "" || m != nil && strings.TrimSpace(m[3]) == "" && strings.IndexAny(m[4], "12345") == 0:
		case m == nil:
			lines = append(lines, line{lines[len(lines)-1].at, s})
		default:
			at, _ := strconv.ParseFloat(m[2], 64) // the pattern matches only numbers
			lines = append(lines, line{before + at, fmt.Sprintf(`<tspan fill="#9198a1">%s</tspan><tspan fill="#56d364">%s</tspan>%s`, m[1], m[3], m[4])})
		}
	}
	return lines, nil
}

// draw returns the picture. A viewer without animations shows all lines.
func draw(lines []line) string {
	var style, body strings.Builder
	total := lines[len(lines)-1].at + after
	for i, l := range lines {
		fmt.Fprintf(&style, "@keyframes l%d{0%%{opacity:0}%.2f%%{opacity:1}}#l%[1]d{animation-name:l%[1]d}\n", i, 100*l.at/total)
		fmt.Fprintf(&body, "<text id=\"l%d\" x=\"14\" y=\"%d\">%s</text>\n", i, 24+i*rowHeight, l.svg)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img" xml:space="preserve">
<title>A run of selkie demo, without the reports of single agents</title>
<style>
text{font:13px ui-monospace,Menlo,Consolas,monospace;fill:#e6edf3;white-space:pre;animation:%.2fs step-end infinite}
%s@media(prefers-reduced-motion){text{animation:none!important}}
</style>
<rect width="100%%" height="100%%" rx="6" fill="#151b23"/>
%s</svg>
`, width, 22+len(lines)*rowHeight, total, &style, &body)
}
