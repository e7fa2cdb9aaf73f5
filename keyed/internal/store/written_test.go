package store

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// Rule T10. The clocks of the two sides differ, and either may be the one that offers its copy.
func TestTombstoneRemovesOnlyValuesFromBeforeItsGap(t *testing.T) {
	const offset Instant = 1_000_000
	write := func(c *Copy, term plan.Term, e Entry, now Instant) {
		e.Dot = c.Next(term)
		c.Apply(term, Change{Effect: Put, Entry: e}, now)
	}
	whole, anew := new(Copy), &Copy{Broken: offset + 20}
	for key, at := range map[string]Instant{"old": 10, "concurrent": 25, "later": 40} {
		write(whole, 1, Entry{Key: []byte(key), Value: []byte("value")}, at)
		write(anew, 2, Entry{Key: []byte(key), IsTombstone: true}, offset+30)
	}
	now := map[*Copy]Instant{whole: 50, anew: offset + 50}
	for ours, offered := range map[*Copy]*Copy{whole: anew, anew: whole} {
		theirs, err := ReadSnapshot(offered.Snapshot(now[offered]), now[ours])
		assert.Must(t, err)
		merged := ours.Clone()
		merged.Merge(theirs, merged.After(theirs, 3), nil)
		assert.Equal(t, "the entries", contentOf(merged), map[string]string{"old": "", "concurrent": "value", "later": "value"})
	}
}
