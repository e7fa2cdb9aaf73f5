package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func TestListsAreLimitedBeforeTheyAreDecoded(t *testing.T) {
	restore := func(data []byte) error {
		_, err := Restore(data, start)
		return err
	}
	decodeCommand := func(data []byte) error {
		_, err := DecodeCommand(data)
		return err
	}
	for _, c := range []struct {
		decode          func([]byte) error
		format, element string // a # in the element stands for its number
		limit           int
	}{
		{restore, `{"leases":{%s}}`, `"#":{}`, wire.MaxLeases},
		{restore, `{%s}`, `"leases":{"#":{}}`, wire.MaxLeases}, // package json merges these
		{restore, `{"seats":[%s]}`, `{}`, wire.MaxSeats},
		{decodeCommand, `{"tokens":[%s]}`, `0`, wire.MaxLeases},
	} {
		t.Run(c.format, func(t *testing.T) {
			with := func(n int) []byte {
				elements := make([]string, n)
				for i := range elements {
					elements[i] = strings.Replace(c.element, "#", fmt.Sprint(i), 1)
				}
				return fmt.Appendf(nil, c.format, strings.Join(elements, ","))
			}
			assert.Must(t, c.decode(with(c.limit)))
			assert.Equal(t, "one more is refused", c.decode(with(c.limit+1)) != nil, true)
			long := with(30000)
			assert.AtMost(t, fmt.Sprintf("the bytes allocated for %d", len(long)), assert.Allocated(func() { _ = c.decode(long) }), len(long))
		})
	}
}

// FuzzTable restores a snapshot, and applies each line of a log to it. A voter that restarts from
// its own snapshot after every command must get the same results as one that keeps running.
func FuzzTable(f *testing.F) {
	log := bytes.Join([][]byte{
		wire.Encode(Command{Op: OpOpen, Base: 100}),
		wire.Encode(Command{Op: OpAcquire, Serial: 1, Lease: "job", Holder: "a", Member: "m", TTL: wire.MinTTL}),
		wire.Encode(Command{Op: OpRenew, Tokens: []uint64{3, 102}}),
		wire.Encode(Command{Op: OpExpire, Lease: "job", Version: 3}),
		wire.Encode(Command{Op: OpRelease, Lease: "old", Holder: "b"}),
	}, []byte("\n"))
	f.Add(New([]wire.Seat{{ID: 7, Name: "a"}}).Snapshot(), log)
	f.Add([]byte(`{"base":1,"leases":{"old":{"holder":"b","member":"m","token":3,"ttl":5000000000,"version":2},"none":null},"seats":[],"epoch":1}`), log)
	f.Fuzz(func(t *testing.T, snapshot, log []byte) {
		var running *Table
		var commands []Command
		var err error
		allocated := assert.Allocated(func() {
			running, err = Restore(snapshot, start)
			for line := range bytes.Lines(log) {
				if c, err := DecodeCommand(line); err == nil {
					commands = append(commands, c)
				}
			}
		})
		lines := bytes.Count(log, []byte("\n"))
		if size := len(snapshot) + len(log); allocated > 64*size+2<<10*lines+128<<10 {
			t.Errorf("%d bytes in %d lines allocated %d bytes", size, lines, allocated)
		}
		if err == nil {
			checkReplay(t, running, commands[:min(len(commands), 32)])
		}
	})
}

func checkReplay(t *testing.T, running *Table, commands []Command) {
	t.Helper()
	assert.Equal(t, "the seats are within the limit", len(running.state.Seats) <= wire.MaxSeats, true)
	// No voter writes a table in which leases share a token, and it is undefined which of them a
	// renewal would extend.
	hasUniqueTokens := true
	for i, c := range append(commands, Command{}) {
		hasUniqueTokens = hasUniqueTokens && len(running.byToken) == running.Len()
		again, err := DecodeCommand(wire.Encode(c))
		assert.Must(t, err)
		assert.Equal(t, "the command after a round trip", again, c)
		assert.Equal(t, "the lists are within the limit", max(len(c.Tokens), running.Len()) <= wire.MaxLeases, true)

		restarted, err := Restore(running.Snapshot(), start)
		assert.Must(t, err)
		assert.Equal(t, "the table after a restart", restarted.state, running.state)
		want, got := running.Apply(c, uint64(i+1), start), restarted.Apply(c, uint64(i+1), start)
		if hasUniqueTokens {
			assert.Equal(t, "the reply after a restart", got, want)
			assert.Equal(t, "the next table after a restart", restarted.state, running.state)
		}
	}
	for _, expiry := range slices.Collect(running.Expiries(start.Add(1<<63-1), func(uint64) time.Time { return start })) {
		running.Apply(expiry, 0, start)
	}
	assert.Equal(t, "the holders after all leases have expired", running.Holders(), nil)
}
