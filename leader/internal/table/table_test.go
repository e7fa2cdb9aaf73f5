package table

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

var start = time.Unix(1e9, 0)

func acquire(holder string, ttl time.Duration) Command {
	return Command{Op: OpAcquire, Lease: "job", Holder: holder, TTL: ttl}
}

func TestCommandsGiveTheSameResultsOnEveryVoter(t *testing.T) {
	table := New(nil)
	for i, step := range []struct {
		command Command
		want    wire.Reply
	}{
		1:  {acquire("a", time.Second), wire.Reply{Outcome: wire.Paused}},
		2:  {Command{Op: OpOpen, Base: 100}, wire.Reply{Outcome: wire.OK}},
		3:  {Command{Op: OpOpen, Base: 50}, wire.Reply{Outcome: wire.OK}},
		4:  {acquire("a", time.Second), wire.Reply{Outcome: wire.OK, Token: 104}},
		5:  {Command{Op: OpRenew, Tokens: []uint64{103, 104}}, wire.Reply{Outcome: wire.OK, Lost: []uint64{103}}},
		6:  {Command{Op: OpExpire, Lease: "job", Version: 4}, wire.Reply{Outcome: wire.OK}},
		7:  {Command{Op: OpRelease, Lease: "job", Holder: "b"}, wire.Reply{Outcome: wire.OK}},
		8:  {acquire("b", time.Second), wire.Reply{Outcome: wire.Held}},
		9:  {Command{Op: OpExpire, Lease: "job", Version: 5}, wire.Reply{Outcome: wire.OK}},
		10: {Command{Op: OpRenew, Tokens: []uint64{104}}, wire.Reply{Outcome: wire.OK, Lost: []uint64{104}}},
		11: {acquire("b", time.Second), wire.Reply{Outcome: wire.OK, Token: 111}},
		12: {acquire("b", time.Second), wire.Reply{Outcome: wire.OK, Token: 111}},
		13: {Command{Op: OpRelease, Lease: "job", Holder: "b"}, wire.Reply{Outcome: wire.OK}},
		14: {acquire("a", time.Second), wire.Reply{Outcome: wire.OK, Token: 114}},
	}[1:] {
		assert.Equal(t, fmt.Sprint("the result of entry ", i+1), table.Apply(step.command, uint64(i+1), start), step.want)
		var err error
		table, err = Restore(table.Snapshot(), start)
		assert.Must(t, err)
	}
}

func TestALeaseExpiresAfterTheLongestTTLThatItsHolderWasGiven(t *testing.T) {
	table := New(nil)
	table.Apply(Command{Op: OpOpen, Base: 1}, 1, start)
	table.Apply(acquire("a", 30*time.Second), 2, start)
	table.Apply(acquire("a", 3*time.Second), 3, start)
	assert.Equal(t, "the expiries before", slices.Collect(table.Expiries(start.Add(30*time.Second-1), nil)), nil)
	assert.Equal(t, "the expiries", slices.Collect(table.Expiries(start.Add(30*time.Second), nil)), []Command{{Op: OpExpire, Lease: "job", Version: 3}})
}

func TestTheLargestSnapshotFitsIntoAMessage(t *testing.T) {
	table, quotes := New(nil), strings.Repeat(`"`, wire.MaxName)
	table.Apply(Command{Op: OpOpen, Base: 1 << 52}, 1, start)
	for i := range wire.MaxLeases {
		command := Command{Op: OpAcquire, Lease: fmt.Sprintf("%0128d", i), Holder: quotes, Member: quotes, TTL: wire.MaxTTL}
		table.Apply(command, 1<<40+uint64(i), start)
	}
	assert.Equal(t, "one lease more", table.Admit("more", "a"), wire.Full)
	assert.AtMost(t, "the size", len(table.Snapshot()), 800<<10)
}

// A voter of release 0.4 ignores fields that it does not know, so with a new one its table would
// differ from the others. The exception is holder_ttl, on which no result depends.
func TestCommandsAndSnapshotsHaveOnlyTheFieldsOfRelease04(t *testing.T) {
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[Command](): "op serial lease holder member ttl tokens version base",
		reflect.TypeFor[state]():   "base leases seats epoch",
		reflect.TypeFor[lease]():   "holder member token ttl version",
	} {
		var names []string
		for field := range typ.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); field.IsExported() && name != "holder_ttl" {
				names = append(names, name)
			}
		}
		assert.Equal(t, "the fields of "+typ.Name(), strings.Join(names, " "), want)
	}
}

func TestASnapshotWithoutTheHoldersTTLAssumesTheLongest(t *testing.T) {
	restored, err := Restore([]byte(`{"base":1,"leases":{"job":{"holder":"a","token":7,"ttl":600000000000}}}`), start)
	assert.Must(t, err)
	timing, _ := restored.Timing(7)
	assert.Equal(t, "the timing", timing, Timing{Lease: "job", Holder: wire.MaxTTL, Logged: 10 * time.Minute})
}
