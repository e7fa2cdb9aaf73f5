package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// An owner is the program that uses a core. It receives payloads, and shares a map
// with the other owners. Each process has a new one.
type owner struct {
	payloadVersions
	n     *Node
	store replica.Store
	names replica.Metadata
	wall  time.Time                    // the wall clock at the start of the world
	last  map[[2]string]*replica.Entry // by map and key
}

func newOwner(n *Node) *owner {
	o := &owner{payloadVersions: payloadVersions{}, n: n, last: make(map[[2]string]*replica.Entry)}
	// Wall clocks are wrong by up to ten hours.
	wrong := newRNG(n.world.seed, "wall clock", uint64(n.number)).duration(-10*time.Hour, 10*time.Hour)
	o.wall = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).Add(wrong)
	o.store.Writer = uint64(n.number) + 1
	o.store.Changed = o.changed
	return o
}

func (o *owner) now() time.Time { return o.wall.Add(time.Duration(o.n.world.now)) }

// changed checks that an entry replaces an earlier one (S38). A damaged packet may have another value
// under the same stamp. Then the greater one counts.
func (o *owner) changed(e *replica.Entry) {
	if last, known := o.last[[2]string{e.Map, e.Key}]; known && cmp.Or(e.Stamp.Compare(last.Stamp), bytes.Compare(e.Append(nil), last.Append(nil))) <= 0 && o.n.world.Watch {
		o.n.world.oracle.broken("S38", o.n, o.n.number, "%v replaces a later entry", e)
	}
	o.last[[2]string{e.Map, e.Key}] = e
}

// Digest implements [swim.StateHandler].
func (o *owner) Digest() uint64 { return o.store.Digest(o.now()) }

// The first bytes of the items of maps. They differ from those of metadata.
const (
	itemRecords byte = iota + 1 // entries that their writer sends to each member
	itemHello                   // asks for a repair
	itemWelcome                 // answers that
)

// Compare implements [swim.StateHandler].
func (o *owner) Compare(digest uint64, _ int) []byte {
	if !o.store.Differs(o.now(), digest) {
		return nil
	}
	return []byte{itemHello}
}

// Exchange implements [swim.StateHandler].
func (o *owner) Exchange(item []byte, from ID, room int) ([][]byte, error) {
	self := o.n.core.Self()
	o.names.SetOwn(ownerName(self.ID), self.Metadata, metadataOf(self))
	switch {
	case replica.IsMetadata(item):
		return o.names.Exchange(o.now(), item, room)
	case bytes.HasPrefix(item, []byte{itemRecords}):
		return nil, o.store.TakeRecords(o.now(), item[1:])
	case bytes.Equal(item, []byte{itemHello}):
		return [][]byte{{itemWelcome}}, nil
	case bytes.Equal(item, []byte{itemWelcome}):
		return nil, o.repair(from)
	}
	return nil, replica.ErrMalformed
}

// repair runs the repair of a real node with a member. Only its first round trip crosses the simulated network. The
// others would use a stream, and take no time here.
func (o *owner) repair(with ID) error {
	if int(with.Node) >= len(o.n.world.nodes) { // The packet was damaged or forged.
		return nil
	}
	other := o.n.world.nodes[with.Node]
	if !other.running || other.owner == nil {
		return nil
	}
	r := o.store.NewRepair()
	for question := r.Next(o.now()); question != nil; question = r.Next(o.now()) {
		answer, err := other.owner.store.Answer(other.owner.now(), question)
		if err != nil {
			return err
		}
		err = r.Handle(o.now(), answer)
		if err != nil {
			return err
		}
	}
	return nil
}

// write writes entries of the shared map, or deletes some.
func (p nodeFault) write(*PlanRun) func() {
	o := p.n.owner
	if o == nil || !p.n.running {
		return nil
	}
	var written []*replica.Entry
	for range max(1, min(p.f.Amount, 100)) {
		key := fmt.Sprint("key ", p.rng.below(50))
		var value []byte // nil deletes the key
		if p.rng.below(4) != 0 {
			value = fmt.Append(nil, p.rng.below(1000))
		}
		e, err := o.store.Write(o.now(), "map", key, value)
		if err == nil {
			written = append(written, e)
		}
	}
	o.send(written)
	return nil
}

// send hands entries to each active member once. A real node would repeat what gets lost, but here a repair has to find it.
func (o *owner) send(entries []*replica.Entry) {
	var items [][]byte
	for _, e := range entries {
		record := o.store.AppendRecord(nil, e)
		if len(items) == 0 || len(items[len(items)-1])+len(record) > o.n.core.MaxPayload() {
			items = append(items, []byte{itemRecords})
		}
		items[len(items)-1] = append(items[len(items)-1], record...)
	}
	for _, m := range slices.Collect(o.n.core.Active()) {
		for _, item := range items {
			_ = o.n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SendState(m.ID, item, rt) })
		}
	}
}

// entries returns the entries of an owner as records.
func (o *owner) entries() (records [][]byte) {
	if o == nil {
		return nil
	}
	for e := range o.store.Entries() {
		records = append(records, o.store.AppendRecord(nil, e))
	}
	return records
}

// restore gives an owner entries that it saved before.
func (o *owner) restore(entries [][]byte) {
	if o == nil {
		return
	}
	for _, record := range entries {
		_ = o.store.TakeRecords(o.now(), record) // An entry that is refused shows as a loss in L14.
	}
}

// entriesOf returns all entries that some nodes hold.
func entriesOf(nodes []*Node) (all [][]byte) {
	for _, n := range nodes {
		all = append(all, n.owner.entries()...)
	}
	return all
}

// checkMaps checks L14: the maps of all healed nodes become equal, and no entry that one of them held after
// the faults is lost.
func (r *PlanRun) checkMaps(live []*Node, held [][]byte) bool {
	w, p := r.World, &r.promises
	if len(held) == 0 {
		p.not("nobody wrote", "L14")
	}
	if !p.holds("L14") {
		return true
	}
	owners := slices.DeleteFunc(slices.Clone(live), func(n *Node) bool { return n.owner == nil })
	unequal := func() string {
		for _, n := range owners {
			if a, b := owners[0].owner.entries(), n.owner.entries(); !slices.EqualFunc(a, b, slices.Equal) {
				return fmt.Sprintf("%d has %d entries and %d has %d, and they differ", owners[0].number, len(a), n.number, len(b))
			}
		}
		return ""
	}
	if !r.await("L14", owners[0], unequal) {
		return false
	}
	first := owners[0].owner
	before := first.entries()
	first.restore(held)
	if !slices.EqualFunc(before, first.entries(), slices.Equal) {
		w.oracle.broken("L14", owners[0], owners[0].number, "all maps are equal, but lack entries that one had")
		return false
	}
	return true
}

// await runs the cluster until wrong returns an empty text. It reports whether that
// happened within the bound of a promise.
func (r *PlanRun) await(promise string, n *Node, wrong func() string) bool {
	w, about := r.World, r.promises.about[promise]
	began := w.now
	kept := w.RunUntil(about.Bound, func() bool { return wrong() == "" })
	about.Checked++
	about.Took = w.now.Sub(began)
	if !kept {
		w.oracle.broken(promise, n, n.number, "%v after the members agree: %s", about.Bound, wrong())
	}
	return kept
}
