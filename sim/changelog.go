package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A Change is a change of one record of a node by one input.
type Change struct {
	Before, After                     swim.Update[ID] // as sent to other members
	Knew, Knows                       bool            // whether the record existed before, and exists now
	UnconfirmedBefore, UnconfirmedNow bool            // down for the owner only
}

// About returns the address of the member.
func (c *Change) About() uint32 {
	if c.Knows {
		return c.After.ID.Node
	}
	return c.Before.ID.Node
}

// corroborates reports whether only the accusers or the metadata changed.
func (c *Change) corroborates() bool {
	before, after := c.Before.Member, c.After.Member
	before.Metadata = after.Metadata
	return c.Knew && c.Knows && before == after && c.UnconfirmedBefore == c.UnconfirmedNow
}

// String returns the record before and after the change.
func (c Change) String() string {
	before, after := "unknown", "forgotten"
	if c.Knew {
		before = recordText(c.Before, c.UnconfirmedBefore)
	}
	if c.Knows {
		after = recordText(c.After, c.UnconfirmedNow)
	}
	if c.Knew && c.Knows && c.Before.Metadata != c.After.Metadata {
		after += fmt.Sprintf(" metadata %d", c.After.Metadata)
	}
	return before + " => " + after
}

func recordText(u swim.Update[ID], unconfirmed bool) string {
	if unconfirmed {
		return u.String() + ", unconfirmed"
	}
	return u.String()
}

// A changeLog finds the changes of a node's records, for a trace. It compares all records
// after every input, which is slow.
type changeLog struct {
	open        bool // before is valid
	before, now []loggedRecord
}

// A loggedRecord is a record as the log stores it.
type loggedRecord struct {
	member      swim.Member[ID]
	by          [swim.MaxAccusers]ID
	n           int
	unconfirmed bool
}

// begin resets the log for a new process.
func (d *changeLog) begin(open bool) { d.open, d.before = open, d.before[:0] }

// compare traces the changes since the last call. A trace that begins in the middle of a
// run does not get the records from before.
func (d *changeLog) compare(n *Node) {
	d.now = d.now[:0]
	for u := range n.core.State() {
		e := loggedRecord{member: u.Member}
		e.n = copy(e.by[:], u.By)
		if u.State == swim.Suspect {
			m, known := n.core.Member(u.ID.Node)
			e.unconfirmed = known && m.State == swim.Down
		}
		d.now = append(d.now, e)
	}
	if d.open && !slices.Equal(d.before, d.now) {
		d.emit(n, byAddress(d.before), byAddress(d.now))
	}
	d.open = true
	d.before, d.now = d.now, d.before
}

func byAddress(list []loggedRecord) []loggedRecord {
	return slices.SortedFunc(slices.Values(list), func(a, b loggedRecord) int { return cmp.Compare(a.member.ID.Node, b.member.ID.Node) })
}

// emit compares two lists that are sorted by address.
func (d *changeLog) emit(n *Node, before, now []loggedRecord) {
	for len(before) > 0 || len(now) > 0 {
		var c Change
		first := func(a, b []loggedRecord) bool {
			return len(a) > 0 && (len(b) == 0 || a[0].member.ID.Node <= b[0].member.ID.Node)
		}
		old, young := first(before, now), first(now, before)
		if old {
			c.Before, c.UnconfirmedBefore, c.Knew = before[0].update(), before[0].unconfirmed, true
		}
		if young {
			c.After, c.UnconfirmedNow, c.Knows = now[0].update(), now[0].unconfirmed, true
		}
		if !old || !young || before[0] != now[0] {
			n.world.emit(Event{Node: n.number, Kind: EventChange, Cause: n.world.step, Change: c})
		}
		if old {
			before = before[1:]
		}
		if young {
			now = now[1:]
		}
	}
}

func (e *loggedRecord) update() swim.Update[ID] {
	return swim.Update[ID]{Member: e.member, By: e.by[:e.n]}
}
