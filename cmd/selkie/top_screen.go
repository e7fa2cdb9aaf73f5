package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/explain"
)

// This file turns an overview into the lines of 'selkie top'.

// A topSection is a table whose last rows may be left out.
type topSection struct {
	head    [][]string // always shown
	rows    [][]string
	omitted int
	across  int // This many rows share a line, if it is above 1.
}

// lines returns the section, wrapped to a width unless that is 0.
func (s topSection) lines(width int) []string {
	var rows [][]string
	for neighbours := range slices.Chunk(slices.Concat(s.head, s.rows), max(1, s.across)) {
		rows = append(rows, slices.Concat(neighbours...))
	}
	var b strings.Builder
	_ = printTable(&b, rows) // a Builder does not fail
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	if s.omitted > 0 {
		lines = append(lines, fmt.Sprintf("… and %d more", s.omitted))
	}
	if width > 0 {
		return wrapRows(lines, width)
	}
	return lines
}

// topLines returns the screen for a terminal. A width or height of 0 is no limit. If the sections
// do not fit, the empty lines between them go first. Then the longest gives up rows, so that each
// keeps its first ones.
func topLines(o explain.Overview, width, height int) []string {
	sections := slices.DeleteFunc(topSections(o, width), func(s topSection) bool { return len(s.head)+len(s.rows) == 0 })
	parts := make([][]string, len(sections))
	cut := func(i, rows int) {
		s := &sections[i]
		s.rows, s.omitted = s.rows[:rows], s.omitted+len(s.rows)-rows
		// The note on omitted rows takes a line too, so a cut is shown only once it saves room.
		if lines := s.lines(width); parts[i] == nil || len(lines) < len(parts[i]) {
			parts[i] = lines
		}
	}
	for i, s := range sections {
		cut(i, min(len(s.rows), cmp.Or(height*max(1, s.across), len(s.rows))))
	}
	for height > 0 && len(slices.Concat(parts...))+len(parts)-1 > height {
		longest := -1
		for i, s := range sections {
			if len(s.rows) > 1 && (longest < 0 || len(s.rows) > len(sections[longest].rows)) {
				longest = i
			}
		}
		if longest < 0 || len(slices.Concat(parts...)) <= height {
			return fitScreen(slices.Concat(parts...), width, height) // without the empty lines between the sections
		}
		cut(longest, len(sections[longest].rows)-1)
	}
	var lines []string
	for _, part := range parts {
		lines = append(append(lines, ""), part...)
	}
	return lines[1:]
}

// fitScreen cuts lines that are too many for the screen. Its last line then says so.
func fitScreen(lines []string, width, height int) []string {
	if len(lines) <= height {
		return lines
	}
	more := fmt.Sprintf("… %d more lines: 'selkie top --once' prints all", len(lines)-height+1)
	return append(lines[:height-1], cli.Shorten(more, width-1))
}

// wrapRows breaks lines that are wider than the terminal. The rest of a table's row stays in its
// last column.
func wrapRows(lines []string, width int) (wrapped []string) {
	for _, line := range lines {
		indent := 2
		if gap := strings.LastIndex(line, "  "); gap >= 0 {
			indent += cli.Width(line[:gap])
		}
		wrapped = append(wrapped, cli.Wrap(line, width-1, indent)...) // clearing the line would erase the last column
	}
	return wrapped
}

func topSections(o explain.Overview, width int) []topSection {
	return []topSection{
		healthSection(o), zoneSection(o, width), serviceSection(o), {rows: oneColumn(o.Drains)}, leaseSection(o.Leases), timelineSection(o),
	}
}

func oneColumn(texts []string) [][]string { return slices.Collect(slices.Chunk(texts, 1)) }

func healthSection(o explain.Overview) topSection {
	headline := o.Headline
	if o.Level.Rank() > 0 {
		headline = strings.ToUpper(string(o.Level)) + ": " + headline
	}
	var findings []string
	for _, finding := range o.Findings {
		findings = append(findings, strings.Split(finding, "\n")...)
	}
	return topSection{head: [][]string{{o.Title}, {headline}, {o.Summary}}, rows: oneColumn(findings)}
}

// zoneSection puts as many zones side by side as fit in a width.
func zoneSection(o explain.Overview, width int) topSection {
	s := topSection{rows: groupRows(o)}
	widest := 0
	for _, line := range s.lines(0) {
		widest = max(widest, cli.Width(line))
	}
	s.across = width / (widest + len("    "))
	return s
}

// groupRows returns a row for each zone, with an empty cell as its margin. In a large zone a sign
// stands for several members.
func groupRows(o explain.Overview) (rows [][]string) {
	const width = 50
	counts, sizes := make(map[[2]string]int), make(map[string]int)
	for _, m := range o.Members {
		if m.MovedTo != "" {
			continue // it is counted at its new address
		}
		group := "members"
		if o.GroupBy != "" {
			group = cmp.Or(m.Tags[o.GroupBy], "no "+o.GroupBy)
		}
		counts[[2]string{group, m.State}]++
		sizes[group]++
	}
	for _, group := range slices.Sorted(maps.Keys(sizes)) {
		var signs strings.Builder
		each := (sizes[group] + width - 1) / width
		for i, sign := range []string{"●", "?", "✗", "○"} {
			signs.WriteString(strings.Repeat(sign, (counts[[2]string{group, states[i]}]+each-1)/each))
		}
		expected := sizes[group] - counts[[2]string{group, "left"}]
		rows = append(rows, []string{group, signs.String(), fmt.Sprintf("%d/%d", counts[[2]string{group, "alive"}], expected), ""})
	}
	return rows
}

func serviceSection(o explain.Overview) topSection {
	if len(o.Services) == 0 {
		return topSection{}
	}
	s := topSection{head: [][]string{{"SERVICE", "USABLE", "NOT USABLE"}}, omitted: o.MoreServices}
	for _, service := range o.Services {
		s.rows = append(s.rows, []string{service.Name, fmt.Sprintf("%d/%d", service.Have, service.Of), cmp.Or(service.Text, "-")})
	}
	return s
}

func leaseSection(l *explain.Leases) topSection {
	switch {
	case l == nil:
		return topSection{}
	case l.Holders == nil:
		return topSection{head: [][]string{{"The holders of leases are unknown."}}}
	case len(l.Holders) == 0:
		return topSection{head: [][]string{{"No lease is held."}}}
	}
	s := topSection{head: [][]string{{"LEASE", "MEMBER", "HELD FOR"}}, omitted: l.MoreHolders}
	for _, h := range l.Holders {
		s.rows = append(s.rows, []string{h.Lease, h.Member, cmp.Or(h.Held, "-")})
	}
	return s
}

func timelineSection(o explain.Overview) topSection {
	const nameWidth = 21 // an IPv4 address with its port
	if len(o.Lanes) == 0 {
		return topSection{}
	}
	s := topSection{head: [][]string{{"WHEN", "WHO", "WHAT", "WHY"}}, omitted: o.MoreLanes}
	for _, l := range o.Lanes {
		name := cli.Shorten(l.Name, nameWidth)
		if l.Kind == explain.LaneService || l.Kind == explain.LaneLease {
			name = string(l.Kind) + " " + name
		}
		s.rows = append(s.rows, []string{l.Clock, name, l.Word, cmp.Or(l.Cause, l.Evidence)})
	}
	return s
}
