package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestTableMarksMissedBoundsAndUnknownFigures(t *testing.T) {
	ours := []figure{
		{"A write", "ms", "LAN", "5 members", 0.5, 0.5, 15.5, 0},
		{"A write", "ms", "WAN", "5 members", 225, 75, -1, 0},
		{"A write", "ms", "LAN", "50 members", 264, 0.5, 15.5, 0},
	}
	var out strings.Builder
	missed, _ := printTable(&out, "release 1", ours, ours[:1])
	assert.Equal(t, "missed bounds", missed, 1)
	_, table, _ := strings.Cut(out.String(), "\n\n")
	assert.Equal(t, "table", table, `A write, in ms
Condition  Limit  Bound  5 members  50 members
LAN        0.5    15.5   0.5 (0.5)  264! (?)
WAN        75     -      225 (?)    ? (?)
`)
}

func TestTableMarksWhatIsClearlyWorseThanTheRelease(t *testing.T) {
	share := func(condition string, value, margin float64) figure {
		return figure{"A share", "", condition, "4 servers", value, 1, -1, margin}
	}
	ours := []figure{
		share("Worse", 4, 0.25),
		share("Noise", 1.2, 0.25),
		share("Better", 1, 0.25),
		share("No margin", 4, 0),
		share("New", 4, 0.25),
	}
	theirs := []figure{
		share("Worse", 1, 0.25),
		share("Noise", 1, 0.25),
		share("Better", 4, 0.25),
		share("No margin", 1, 0),
	}
	var out strings.Builder
	_, worse := printTable(&out, "release 1", ours, theirs)
	assert.Equal(t, "worse figures", worse, 1)
	_, table, _ := strings.Cut(out.String(), "\n\n")
	assert.Equal(t, "table", table, `A share
Condition  Limit  Bound  4 servers
Worse      1      -      4* (1)
Noise      1      -      1.2 (1)
Better     1      -      1 (4)
No margin  1      -      4 (1)
New        1      -      4 (?)
`)
}
