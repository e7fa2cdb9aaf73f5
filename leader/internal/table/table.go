// Package table is the state that Raft replicates: the leases and the names of the voters.
//
// The result of a command depends only on the commands before it, so all voters have the same
// table. The one exception is the time at which a voter saw each renewal. That time affects only
// when the leader proposes an expiry.
//
// The commands, their fields and their results must match the previous release. Its voters ignore
// unknown fields, so no result may depend on a field that they lack.
package table

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// An Op is the kind of a Command.
type Op string

// The commands.
const (
	OpOpen    Op = "open" // OpOpen lets a new group start granting leases, and sets the base of its fencing tokens.
	OpAcquire Op = "acquire"
	OpRenew   Op = "renew"
	OpRelease Op = "release"
	OpExpire  Op = "expire" // OpExpire ends Lease, unless it was renewed after Version.
)

// A Command is an entry of Raft's log.
type Command struct {
	Op     Op     `json:"op"`
	Serial uint64 `json:"serial,omitzero"` // Serial lets the leader find the request that waits for the result.

	Lease     string        `json:"lease,omitzero"`
	Holder    string        `json:"holder,omitzero"`
	Member    string        `json:"member,omitzero"`
	TTL       time.Duration `json:"ttl,omitzero"`
	HolderTTL time.Duration `json:"holder_ttl,omitzero"` // HolderTTL is the TTL that the holder relies on, or zero for TTL.
	Tokens    []uint64      `json:"tokens,omitzero"`
	Version   uint64        `json:"version,omitzero"`
	Base      uint64        `json:"base,omitzero"`
}

type lease struct {
	Holder    string        `json:"holder"`
	Member    string        `json:"member"`
	Token     uint64        `json:"token"`
	TTL       time.Duration `json:"ttl"`
	HolderTTL time.Duration `json:"holder_ttl,omitzero"`
	Version   uint64        `json:"version"` // Version is the log index of the latest grant or renewal.

	name string
	seen time.Time // seen is when this voter applied Version, or loaded the table.
}

// state is the part of a Table that a snapshot contains.
type state struct {
	Base   uint64            `json:"base"` // A token is Base plus the log index of its grant. Base is zero until OpOpen.
	Leases map[string]*lease `json:"leases"`
	Seats  []wire.Seat       `json:"seats"` // Seats includes the learner.
	Epoch  uint64            `json:"epoch"` // Epoch is the log index of the latest change of Seats.
}

// A Table has the leases of a group.
type Table struct {
	state   state
	byToken map[uint64]*lease
}

// New returns the table of a new group.
func New(seats []wire.Seat) *Table {
	return &Table{state: state{Leases: map[string]*lease{}, Seats: seats}, byToken: map[uint64]*lease{}}
}

// Restore returns the table in a snapshot. Each lease gets a full TTL from now, because its age is
// unknown.
func Restore(snapshot []byte, now time.Time) (*Table, error) {
	var stored state
	if err := wire.Decode(snapshot, &stateOutline{}, &stored); err != nil {
		return nil, err
	}
	t := New(stored.Seats)
	t.state.Base = stored.Base
	t.state.Epoch = stored.Epoch
	for name, l := range stored.Leases {
		if l != nil {
			l.name = name
			l.HolderTTL = cmp.Or(l.HolderTTL, min(l.TTL, wire.MaxTTL)) // Snapshots of 0.4 and 0.5 lack this field.
			l.seen = now
			t.state.Leases[name] = l
			t.byToken[l.Token] = l
		}
	}
	return t, nil
}

// Snapshot returns the input for Restore.
func (t *Table) Snapshot() []byte { return wire.Encode(t.state) }

// Apply carries out the command at an index of the log.
func (t *Table) Apply(c Command, index uint64, now time.Time) wire.Reply {
	l := t.state.Leases[c.Lease]
	switch c.Op {
	case OpOpen:
		if !t.IsOpen() {
			t.state.Base = c.Base
		}
	case OpAcquire:
		return t.acquire(c, index, now)
	case OpRenew:
		return t.renew(c.Tokens, index, now)
	case OpRelease:
		if l != nil && l.Holder == c.Holder {
			t.remove(c.Lease)
		}
	case OpExpire:
		// A renewal may have entered the log between the leader's look at its clock and this
		// command.
		if l != nil && l.Version == c.Version {
			t.remove(c.Lease)
		}
	}
	return wire.Reply{Outcome: wire.OK}
}

func (t *Table) acquire(c Command, index uint64, now time.Time) wire.Reply {
	if outcome := t.Admit(c.Lease, c.Holder); outcome != wire.OK {
		return wire.Reply{Outcome: outcome}
	}
	l := t.state.Leases[c.Lease]
	if l == nil {
		l = &lease{name: c.Lease, Holder: c.Holder, Token: t.state.Base + index}
		t.state.Leases[c.Lease] = l
		t.byToken[l.Token] = l
	}
	l.TTL = max(l.TTL, c.TTL) // The holder may still rely on an earlier, longer TTL.
	l.HolderTTL = max(l.HolderTTL, cmp.Or(c.HolderTTL, c.TTL))
	l.Member = c.Member
	l.Version = index
	l.seen = now
	return wire.Reply{Outcome: wire.OK, Token: l.Token}
}

func (t *Table) renew(tokens []uint64, index uint64, now time.Time) wire.Reply {
	reply := wire.Reply{Outcome: wire.OK}
	for _, token := range tokens {
		if l := t.byToken[token]; l != nil {
			l.Version = index
			l.seen = now
		} else {
			reply.Lost = append(reply.Lost, token)
		}
	}
	return reply
}

func (t *Table) remove(name string) {
	delete(t.byToken, t.state.Leases[name].Token)
	delete(t.state.Leases, name)
}

// Admit returns the outcome that an OpAcquire would have now.
func (t *Table) Admit(name, holder string) wire.Outcome {
	switch l := t.state.Leases[name]; {
	case !t.IsOpen():
		return wire.Paused
	case l != nil && l.Holder != holder:
		return wire.Held
	case l == nil && t.Len() >= wire.MaxLeases:
		return wire.Full
	}
	return wire.OK
}

// HolderOf returns the holder of a lease, or the empty string.
func (t *Table) HolderOf(name string) string {
	if l := t.state.Leases[name]; l != nil {
		return l.Holder
	}
	return ""
}

// IsOpen reports whether the group has finished its initial waiting period, during which it grants
// no leases.
func (t *Table) IsOpen() bool { return t.state.Base != 0 }

// Len returns the number of leases.
func (t *Table) Len() int { return len(t.state.Leases) }

// A Timing says for how long a lease lasts after a renewal.
type Timing struct {
	Lease string
	// Holder is the TTL that the holder relies on, and Logged is the one for which voters of every
	// release wait. If Logged is longer, the leader may renew the lease in its memory meanwhile.
	Holder, Logged time.Duration
}

// Timing returns the timing of the lease with a token, and whether there is one.
func (t *Table) Timing(token uint64) (Timing, bool) {
	l := t.byToken[token]
	if l == nil {
		return Timing{}, false
	}
	return Timing{Lease: l.name, Holder: l.HolderTTL, Logged: l.TTL}, true
}

// Expiries returns an OpExpire for each lease that has expired, judged by the log or by its latest
// in-memory renewal.
func (t *Table) Expiries(now time.Time, renewedAt func(token uint64) time.Time) iter.Seq[Command] {
	return func(yield func(Command) bool) {
		for name, l := range t.state.Leases {
			isOver := now.Sub(l.seen) >= l.TTL || (l.HolderTTL < l.TTL && now.Sub(renewedAt(l.Token)) >= l.HolderTTL)
			if isOver && !yield(Command{Op: OpExpire, Lease: name, Version: l.Version}) {
				return
			}
		}
	}
}

// Holders returns the holders, sorted by lease.
func (t *Table) Holders() []wire.Holder {
	var holders []wire.Holder
	for _, name := range slices.Sorted(maps.Keys(t.state.Leases)) {
		holders = append(holders, t.Describe(name))
	}
	return holders
}

// Describe returns the holder of a lease without its secret. If the lease is free, only its name is
// set.
func (t *Table) Describe(name string) wire.Holder {
	l := t.state.Leases[name]
	if l == nil {
		return wire.Holder{Lease: name}
	}
	return wire.Holder{Lease: name, Name: wire.WithoutSecret(l.Holder), Member: l.Member, Token: l.Token}
}

// Seats returns the voters and learners whose ID is in ids, sorted by name.
func (t *Table) Seats(ids []uint64) []wire.Seat {
	var seats []wire.Seat
	for _, seat := range t.state.Seats {
		if slices.Contains(ids, uint64(seat.ID)) {
			seats = append(seats, seat)
		}
	}
	slices.SortStableFunc(seats, func(a, b wire.Seat) int { return strings.Compare(a.Name, b.Name) })
	return seats
}

// Epoch returns the log index of the latest call of Reseat.
func (t *Table) Epoch() uint64 { return t.state.Epoch }

// Reseat records that Raft's configuration now consists of ids. added is the seat of a new learner,
// or zero.
func (t *Table) Reseat(ids []uint64, added wire.Seat, index uint64) {
	t.state.Seats = append(t.state.Seats, added)
	t.state.Seats = t.Seats(ids)
	t.state.Epoch = index
}
