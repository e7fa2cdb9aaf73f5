package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/explain"
)

func TestEverySectionOfTopKeepsRowsOnASmallScreen(t *testing.T) {
	o := explain.Overview{
		Title: "shop", Health: explain.Health{Level: concern.Outage, Headline: "s0 has no usable endpoint"}, Summary: "6 alive",
		Findings: []string{"No endpoint of s0 is usable."}, Members: []explain.Member{{State: "alive"}}, Leases: &explain.Leases{},
	}
	for i := range 100 {
		o.Services = append(o.Services, explain.Service{Share: explain.Share{Name: fmt.Sprint("s", i), Of: 2}})
		o.Leases.Holders = append(o.Leases.Holders, explain.Holder{Lease: fmt.Sprint("job", i), Member: "web-1", Held: "5 min"})
		o.Lanes = append(o.Lanes, explain.Lane{Name: fmt.Sprint("web-", i), Clock: "12:00:00", Cause: "it did not answer"})
	}
	lines := topLines(o, 80, 24)
	screen := strings.Join(lines, "\n")
	assert.AtMost(t, "the height", len(lines), 24)
	for _, want := range []string{"OUTAGE: s0 has", "No endpoint of s0", "\ns3 ", "\njob3 ", "12:00:00  web-3 ", "… and 96 more"} {
		if !strings.Contains(screen, want) {
			t.Errorf("%q is not on the screen:\n%s", want, screen)
		}
	}
	for height := 1; height < 24; height++ {
		lines := topLines(o, 20, height)
		assert.AtMost(t, "the height", len(lines), height)
		for _, line := range lines {
			assert.AtMost(t, "the width of "+line, cli.Width(line), 20)
		}
	}
	assert.Equal(t, "all rows are printed without a limit", strings.Contains(strings.Join(topLines(o, 0, 0), "\n"), "web-99"), true)
}

func TestTopShowsAllOfASmallClusterOnAStandardTerminal(t *testing.T) {
	o := explain.Overview{
		Title: "shop", Health: explain.Health{Level: concern.Warning, Headline: "web-3 is down"}, Summary: "8 alive", GroupBy: "zone",
		Findings: []string{"web-3 is down.", "api has failing endpoints."}, Drains: []string{"api-2 is drained"},
		Leases:   &explain.Leases{Holders: []explain.Holder{{Lease: "job", Member: "web-1"}}},
		Services: make([]explain.Service, 5), Lanes: slices.Repeat([]explain.Lane{{Clock: "12:00:00"}}, 6),
	}
	for i := range 9 {
		o.Members = append(o.Members, explain.Member{State: "alive", Tags: map[string]string{"zone": fmt.Sprint("eu-west-", i%3)}})
	}
	for height := 18; height <= 30; height++ {
		lines := topLines(o, 80, height)
		screen := strings.Join(lines, "\n")
		assert.AtMost(t, "the height", len(lines), height)
		assert.Equal(t, "all zones in "+screen, slices.Contains(lines, "eu-west-0  ●●●  3/3    eu-west-1  ●●●  3/3    eu-west-2  ●●●  3/3"), true)
		assert.Equal(t, "omitted rows in "+screen, strings.Contains(screen, "more"), height < 22)
		assert.Equal(t, "a cut that saves nothing in "+screen, strings.Contains(screen, "and 1 more"), false)
		assert.Equal(t, "empty lines in "+screen, slices.Contains(lines, ""), height >= 27)
	}
	for width := 20; width <= 80; width++ {
		screen := strings.Join(topLines(o, width, 0), "\n")
		assert.Equal(t, "unbroken zones in "+screen, strings.Count(screen, "  ●●●  3/3"), 3)
	}
}

func TestTopDoesNotCountMembersThatHaveLeft(t *testing.T) {
	var overview explain.Overview
	const members = `{"members":[{"state":"alive"},{"state":"alive"},{"state":"down"},{"state":"left"}]}`
	assert.Must(t, json.Unmarshal([]byte(members), &overview))
	assert.Equal(t, "the rows", groupRows(overview), [][]string{{"members", "●●✗○", "2/3", ""}})
}
