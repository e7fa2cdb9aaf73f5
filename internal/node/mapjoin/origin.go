package mapjoin

import (
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/internal/node/storage"
)

// This file finds out from its settings whether a node has moved (rules K2 and K6).

// An Origin says to which cluster the maps of a node belong, as far as its settings show.
type Origin struct {
	// Seeds has the seed settings under which the node got its maps. It is nil if they are not
	// known, and no seed counts as new then.
	Seeds []string
	// Members has the addresses of the other members that the node had.
	Members []netip.AddrPort
}

// has reports whether a seed setting was a seed before, or is the address of a former member.
func (o Origin) has(seed string) bool {
	isSeed := func(member netip.AddrPort) bool { return member.String() == seed }
	return slices.Contains(o.Seeds, seed) || slices.ContainsFunc(o.Members, isSeed)
}

// lacksAny reports whether one of some seeds is new.
func (o Origin) lacksAny(seeds []string) bool {
	return o.Seeds != nil && slices.ContainsFunc(seeds, func(seed string) bool { return !o.has(seed) })
}

// otherSeeds returns the seed settings apart from a node's own address.
func otherSeeds(seeds []string, self netip.AddrPort) []string {
	return slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool { return seed == self.String() })
}

// An arrival is what a node concludes at its start from the state of the former process.
type arrival struct {
	origin Origin
	// hasMoved says that the node has moved even if none of its seeds is new.
	hasMoved bool
	// disownsMembers says that the saved members may be those of another cluster.
	disownsMembers bool
}

// arrive compares the settings of a node that starts with those of the former process.
func arrive(past storage.Past, seeds []string, self netip.AddrPort) arrival {
	if past.WasSplit {
		return arrival{origin: Origin{Seeds: []string{}}, hasMoved: true, disownsMembers: true}
	}
	a := arrival{origin: Origin{Seeds: past.Seeds, Members: past.Members}, hasMoved: past.HasMoved}
	// Its former partners may have taken the maps of the other side meanwhile.
	a.disownsMembers = past.StaysOutside
	if past.Addr == self {
		return a
	}

	// The disk may be a copy, because the node is at another address.
	if len(past.Members) == 0 {
		a.hasMoved = true
	}
	present, former := otherSeeds(seeds, self), otherSeeds(past.Seeds, past.Addr)
	haveSeedsChanged := past.Seeds != nil && (len(present) > 0 || len(former) > 0)
	if haveSeedsChanged && !slices.ContainsFunc(present, a.origin.has) {
		a.origin.Members = nil
		a.disownsMembers = true
	}
	return a
}

// Start takes the seed settings of a node that starts, and what the former process has left. It
// reports whether the node may restore the saved members.
func (j *Judge) Start(past storage.Past, seeds []string) (mayRestoreMembers bool) {
	a := arrive(past, seeds, j.selfAddr())
	j.origin = a.origin
	j.useSeeds(seeds, a.hasMoved)
	return !a.disownsMembers
}

// Partners returns the addresses that a node which starts must use as seeds. One that has stayed
// outside restores no members, and without seeds it would never meet its own side again. As seeds,
// its former members are compared first.
func (j *Judge) Partners(past storage.Past) (addrs []string) {
	if !past.StaysOutside || len(otherSeeds(j.seeds, j.selfAddr())) > 0 {
		return nil
	}
	for _, member := range j.origin.Members {
		addrs = append(addrs, member.String())
	}
	return addrs
}

// SetSeeds takes new seed settings, before the node asks them. The entries of a newcomer were
// written for whichever cluster it joins first.
func (j *Judge) SetSeeds(seeds []string, isNewcomer bool) {
	switch {
	case slices.Equal(seeds, j.seeds): // A program may set them again and again, which must not prolong a move.
	case isNewcomer:
		j.settle(seeds)
	case j.move != nil:
		j.useSeeds(seeds, true)
	default:
		j.origin.Members = j.members()
		j.useSeeds(seeds, false)
	}
}

// Origin returns the seed settings to which the maps belong, whether the node has moved, and whether
// it has then met a seed with other maps.
func (j *Judge) Origin() (seeds []string, hasMoved, staysOutside bool) {
	return j.origin.Seeds, j.move != nil, j.move != nil && j.move.hasSeedThat(differs)
}

// useSeeds begins a move if one is needed, and otherwise assigns the maps to the seeds.
func (j *Judge) useSeeds(seeds []string, hasMoved bool) {
	hasNewSeeds := j.origin.lacksAny(otherSeeds(seeds, j.selfAddr()))
	hasMaps := j.hasEntries() && !j.cfg.Loop.Wire().Foreign()
	if hasMaps && (hasMoved || hasNewSeeds) {
		j.seeds = seeds
		j.setMove(newMove(hasNewSeeds, j.origin.Members))
	} else {
		j.settle(seeds)
	}
}

// settle assigns the maps to some seeds, and ends a move.
func (j *Judge) settle(seeds []string) {
	j.seeds = seeds
	j.origin = Origin{Seeds: seeds}
	j.setMove(nil)
}

func (j *Judge) selfAddr() netip.AddrPort { return j.cfg.Loop.Core().Self().ID.Addr().AddrPort() }

// members returns the addresses of the members that the node lists.
func (j *Judge) members() (addrs []netip.AddrPort) {
	for member := range j.cfg.Loop.Core().Known() {
		addrs = append(addrs, member.ID.Addr().AddrPort())
	}
	return addrs
}
