package main

import (
	"encoding/xml"
	"strings"
	"testing"
)

func TestLinesAppearAtTheirTime(t *testing.T) {
	const begin = "\n  Five <agents>\n    3.50s  kill    agent 3\n    4.00s          1 reports agent 3 down\n"
	if _, err := parse(begin); err == nil {
		t.Error("a demo without its end was accepted")
	}
	lines, err := parse(begin + "   10.50s          Everything happened as it should.\n")
	if err != nil || len(lines) != 4 {
		t.Fatal(lines, err)
	}
	svg := draw(lines)
	if err := xml.Unmarshal([]byte(svg), new(struct{})); err != nil || !strings.Contains(svg, "l2{0%{opacity:0}25.00%") {
		t.Errorf("%v:\n%s", err, svg)
	}
}
