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
	rng := newRNG(n.world.seed, "owner", uint64(n.number), uint64(n.epoch))
	o := &owner{payloadVersions: payloadVersions{}, n: n, last: make(map[[2]string]*replica.Entry)}
	// Wall clocks are wrong by up to ten hours.
	wrong := newRNG(n.world.seed, "wall clock", uint64(n.number)).duration(-10*time.Hour, 10*time.Hour)
	o.wall = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).Add(wrong)
	o.store.Writer = uint64(n.number) + 1
	o.store.Random = rng.src.Uint64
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

// Receive implements [swim.BroadcastHandler].
func (o *owner) Receive(item []byte, from ID) (swim.Key, bool, error) {
	if !replica.IsItem(item) {
		return o.payloadVersions.Receive(item, from)
	}
	name, version, spread, err := o.store.Receive(o.now(), item, from.Node == o.n.number)
	return swim.Key{Name: name, Version: version}, spread, err
}

// Digest implements [swim.StateHandler].
func (o *owner) Digest() uint64 { return o.store.Digest(o.now()) }

// Compare implements [swim.StateHandler].
func (o *owner) Compare(digest uint64, room int) []byte {
	return o.store.Compare(o.now(), digest, room)
}

// Exchange implements [swim.StateHandler].
func (o *owner) Exchange(item []byte, _ ID, room int) ([][]byte, error) {
	self := o.n.core.Self()
	o.names.SetOwn(ownerName(self.ID), self.Metadata, metadataOf(self))
	if replica.IsMetadata(item) {
		return o.names.Exchange(o.now(), item, room)
	}
	return o.store.Exchange(o.now(), item, room)
}

// write writes entries of the shared map, or deletes some.
func (p nodeFault) write(*PlanRun) func() {
	o := p.n.owner
	if o == nil || !p.n.running {
		return nil
	}
	for range max(1, min(p.f.Amount, 100)) {
		key := fmt.Sprint("key ", p.rng.below(50))
		write := func() ([]byte, error) {
			return o.store.Set(o.now(), "map", key, fmt.Append(nil, p.rng.below(1000)))
		}
		if p.rng.below(4) == 0 {
			write = func() ([]byte, error) { return o.store.Delete(o.now(), "map", key) }
		}
		if change, err := write(); err == nil && change != nil {
			p.n.Do(func(c *Core, rt swim.Runtime[ID]) error {
				_, err := c.AddBroadcast(change, rt)
				return err
			})
		}
	}
	return nil
}

// entries returns the entries of an owner as items.
func (o *owner) entries() (items [][]byte) {
	if o == nil {
		return nil
	}
	for e := range o.store.Entries() {
		items = append(items, e.Append(nil))
	}
	return items
}

// restore gives an owner entries that it saved before.
func (o *owner) restore(entries [][]byte) {
	if o == nil {
		return
	}
	for _, item := range entries {
		o.store.Exchange(o.now(), item, 0)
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
