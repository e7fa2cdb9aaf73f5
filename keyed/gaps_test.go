package keyed_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
)

// This file tests how gaps and doubts end, and what they may cost until then.

func withGapTime(d *time.Duration) setting {
	return func(_ *selkie.Config, table *keyed.Config[int]) { table.GapTime = *d }
}

// loseSomeParts kills the two youngest of five hosts, and returns what is left of 300 keys.
func loseSomeParts(t *testing.T, c *cluster) census {
	t.Helper()
	m := c.Members()
	fill(t, m[0], 300)
	m[3].Kill()
	m[4].Kill()
	awaitRest(c)
	left := takeCensus(t, m[0], 300)
	if left.lost == 0 || left.right+left.lost != 300 {
		t.Fatalf("the others find %+v", left)
	}
	return left
}

// doubtAll puts the keys of a lone host in doubt, and returns the only host that is left.
func doubtAll(t *testing.T, c *cluster, keys int) *member {
	t.Helper()
	older, younger := c.Members()[0], c.Add()
	awaitRest(c)
	fill(t, younger, keys)
	older.CutPower()
	c.AwaitAgreement()
	assert.Must(t, younger.Node().Remove(older.Node().Self().ID))
	awaitRest(c)
	assert.Equal(t, "the keys", takeCensus(t, younger, keys), census{lost: keys})
	return younger
}

// endOfListing returns the error with which Keys ends, if any.
func endOfListing(t *testing.T, m *member) (last error) {
	for _, err := range m.Program().Keys(t.Context(), "") {
		last = err
	}
	return last
}

// Rule T9.
func TestDoubtOutlastsItsGapUntilTheLossIsAccepted(t *testing.T) {
	long.Only(t)
	run(t, 1, func(t *testing.T, c *cluster) {
		m := doubtAll(t, c, 50)
		time.Sleep(70 * time.Second)
		wantAbsent(t, m, "never set")
		for i := range 50 {
			value, exists, err := m.Program().Get(t.Context(), keyOf(i))
			assert.Equal(t, "the key", []any{value, exists, errors.Is(err, keyed.ErrLost)}, []any{i, true, true})
		}
		assert.WantError(t, "the listing", endOfListing(t, m), keyed.ErrLost)
		awaitProblem(c, "AcceptLoss")

		heir := c.Add()
		awaitRest(c)
		assert.Must(t, heir.Program().AcceptLoss(t.Context()))
		heir.Kill()
		wantFilled(t, m, 50)
		assert.Must(t, endOfListing(t, m))
	}, withGapTime(new(time.Minute)))
}

func TestClientCanAcceptALoss(t *testing.T) {
	long.Only(t)
	run(t, 6, func(t *testing.T, c *cluster) {
		left, client := loseSomeParts(t, c), c.Members()[5]
		for range 2 {
			assert.Must(t, client.Program().AcceptLoss(t.Context()))
			assert.Equal(t, "the keys", takeCensus(t, client, 300), census{right: left.right, absent: left.lost})
		}
		c.Await("the problems to end", func() bool {
			return !slices.ContainsFunc(c.Running(), func(m *member) bool { return problemOf(m) != "" })
		})

		c.Partition(client)
		c.AwaitAgreement()
		err := client.Program().AcceptLoss(t.Context())
		assert.Equal(t, "a failure", []bool{errors.Is(err, keyed.ErrUnknown), errors.Is(err, keyed.ErrNotApplied)}, []bool{true, false})
	}, asClients("m6"))
}

func TestShorterGapTimeEndsAGap(t *testing.T) {
	long.Only(t)
	var gapTime time.Duration
	run(t, 5, func(t *testing.T, c *cluster) {
		left := loseSomeParts(t, c)
		gapTime = 10 * time.Second
		for _, m := range c.Running() {
			m.Restart()
			awaitRest(c)
		}
		time.Sleep(gapTime + time.Second)
		assert.Equal(t, "the keys", takeCensus(t, c.Members()[0], 300), census{right: left.right, absent: left.lost})
	}, withGapTime(&gapTime))
}

// The parts with a gap move back to the two hosts that have had them.
func TestProblemOfAGapIsThatOfTheWholeTable(t *testing.T) {
	long.Only(t)
	run(t, 5, func(t *testing.T, c *cluster) {
		loseSomeParts(t, c)
		time.Sleep(2 * time.Second)
		want := fmt.Sprint(total(c.Running()).Gaps, " of the 1024 parts")
		c.Members()[3].Restart()
		c.Members()[4].Restart()
		awaitRest(c)
		time.Sleep(12 * time.Second)
		for _, m := range c.Members() {
			if text := problemOf(m); !strings.Contains(text, want) || !strings.Contains(text, "Table.AcceptLoss") {
				t.Errorf("%s reports %q, want %q and the remedy", m.Name(), text, want)
			}
		}
	})
}

// Rule T8.
func TestTombstonesLeaveRoomForKeys(t *testing.T) {
	long.Only(t)
	run(t, 1, func(t *testing.T, c *cluster) {
		m := doubtAll(t, c, 1)
		for round := range 10 {
			each(600, func(i int) {
				key := longKey(round*600 + i)
				err := m.Program().Delete(t.Context(), key)
				if i%2 == 0 {
					err = m.Program().Set(t.Context(), key, 1, time.Second)
				}
				if err != nil {
					t.Error(err)
				}
			})
			time.Sleep(7 * time.Second)
		}
		assert.AtMost(t, "the bytes of the host", int(m.Program().Stats().Bytes), smallLimit*3/4)
		assert.Must(t, m.Program().Delete(t.Context(), "last"))
		wantAbsent(t, m, "last")
	}, small)
}

// Rule T8. One side has no copy of some parts, and deletes more keys than it can remember.
func TestReturningCopyRevivesNoKeyWhoseTombstoneFoundNoRoom(t *testing.T) {
	long.Only(t)
	for _, mode := range []setting{withOps(), keepLarger} {
		run(t, 5, func(t *testing.T, c *cluster) {
			const keys = 300
			m := c.Members()[0]
			fill(t, m, keys)
			c.Partition(c.Members()[3:]...)
			time.Sleep(40 * time.Second)
			for i := range keys {
				assert.Must(t, m.Program().Delete(t.Context(), keyOf(i)))
			}
			each(3000, func(i int) {
				if err := m.Program().Delete(t.Context(), longKey(i)); err != nil && !errors.Is(err, selkie.ErrFull) {
					t.Error(err)
				}
			})
			for _, host := range c.Members()[:3] {
				assert.AtMost(t, "the bytes of a host", int(host.Program().Stats().Bytes), 30_000)
			}
			c.Heal()
			awaitRest(c)
			time.Sleep(20 * time.Second)
			found := takeCensus(t, m, keys)
			assert.Equal(t, "the keys that have no value", found.absent+found.lost, keys)
		}, mode, func(_ *selkie.Config, table *keyed.Config[int]) { table.MaxBytes = 20_000 })
	}
}

func keepLarger(_ *selkie.Config, table *keyed.Config[int]) {
	table.Merge = func(_ string, ours, theirs int) int { return max(ours, theirs) }
}
