package discovery

import (
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/swim"
)

// This file remembers the seeds whose members were removed. Their silence hides no cluster, also
// after a restart, and after the core has forgotten them.

// A fate says what has become of the member at the address of a seed.
type fate uint8

const (
	isDown fate = iota + 1
	wasRemoved
)

// isSettled reports whether an address hides no member: it leads to an active one, or is silent
// because its member was removed.
func (d *Finder) isSettled(c *seedset.Contact) bool {
	return d.isFound(c) || (d.fates[c.ID.Addr()] == wasRemoved && c.IsSilent())
}

// NoteRemoved notes that this node has removed the member at an address.
func (d *Finder) NoteRemoved(at swim.Addr) {
	isSeed := func(seed swim.ID) bool { return seed.Addr() == at }
	if slices.ContainsFunc(d.coreSeeds, isSeed) {
		d.setFate(at, wasRemoved)
	}
}

// FollowFates notices the removals that other members have made, and the members that are back.
// Gossip tells of a removal as of a departure, which then follows a failure. The loop calls it now
// and then.
func (d *Finder) FollowFates() {
	for _, seed := range d.coreSeeds {
		at := seed.Addr()
		member, isKnown := d.core.Member(at)
		switch {
		case d.hasMemberAt(at):
			d.setFate(at, 0)
		case isKnown && member.State == swim.Down && d.fates[at] != wasRemoved:
			d.setFate(at, isDown)
		case isKnown && member.State == swim.Left && d.fates[at] == isDown:
			d.setFate(at, wasRemoved)
		}
	}
}

// setFate records a fate, or forgets it if it is zero. A full table makes room by forgetting the
// addresses that are no longer seeds.
func (d *Finder) setFate(at swim.Addr, next fate) {
	before := d.fates[at]
	if next == before {
		return
	}
	if len(d.fates) >= seedset.MaxSeeds {
		d.forgetFormerSeeds()
	}
	if next == 0 {
		delete(d.fates, at)
	} else {
		d.fates[at] = next
	}
	if before == wasRemoved || next == wasRemoved {
		d.cfg.RemovedChanged()
		d.CheckSeeds()
	}
}

func (d *Finder) forgetFormerSeeds() {
	kept := make(map[swim.Addr]fate)
	for _, seed := range d.coreSeeds {
		if f := d.fates[seed.Addr()]; f != 0 {
			kept[seed.Addr()] = f
		}
	}
	d.fates = kept
}

// Removed returns the addresses of the seeds whose members were removed, sorted.
func (d *Finder) Removed() (addrs []netip.AddrPort) {
	for at, f := range d.fates {
		if f == wasRemoved {
			addrs = append(addrs, at.AddrPort())
		}
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	return addrs
}

// RestoreRemoved takes the result of [Finder.Removed] in an earlier process.
func (d *Finder) RestoreRemoved(addrs []netip.AddrPort) {
	for _, at := range addrs[:min(len(addrs), seedset.MaxSeeds)] {
		if id, err := swim.NewID(at, 0); err == nil {
			d.fates[id.Addr()] = wasRemoved
		}
	}
}
