package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestTableMarksMissedBoundsAndUnknownFigures(t *testing.T) {
	ours := []figure{
		{"A write", "ms", "LAN", 5, 0.5, 0.5, 15.5},
		{"A write", "ms", "WAN", 5, 225, 75, -1},
		{"A write", "ms", "LAN", 50, 264, 0.5, 15.5},
	}
	var out strings.Builder
	assert.Equal(t, "missed bounds", printTable(&out, "release 1", ours, ours[:1]), 1)
	_, table, _ := strings.Cut(out.String(), "\n\n")
	assert.Equal(t, "table", table, `A write, in ms
Network  Limit  Bound  5 members  50 members
LAN      0.5    15.5   0.5 (0.5)  264! (?)
WAN      75     -      225 (?)    ? (?)
`)
}
