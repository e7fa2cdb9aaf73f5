package storage

import (
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/statefile"
)

// This file compares the seeds of a process with those of the former one (rule K2 of replication).

// Seeds are the seeds that a node was given.
type Seeds struct {
	Fixed      []string
	HasSources bool
}

// mayNameOthersThan reports whether any seed is more than the node's own address.
func (s Seeds) mayNameOthersThan(self netip.AddrPort) bool {
	isOther := func(seed string) bool { return seed != self.String() && seed != self.Addr().String() }
	return s.HasSources || slices.ContainsFunc(s.Fixed, isOther)
}

// names returns the value of [statefile.State.Seeds].
func (s Seeds) names() []string {
	if s.HasSources {
		return nil
	}
	list := input.SeedList{Seeds: []string{}}
	for _, seed := range s.Fixed {
		list.Add("", seed)
	}
	return list.Seeds
}

// areAllNew reports whether there are seeds besides the node itself, of which none is known to be a
// seed of a saved state, or one of its members.
func (s Seeds) areAllNew(saved *statefile.State, members []netip.AddrPort) bool {
	switch {
	case saved.Seeds == nil:
		return false
	case s.HasSources:
		return len(saved.Seeds) == 0
	}
	names := slices.DeleteFunc(s.names(), func(name string) bool { return name == saved.Addr.String() })
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		isMember := slices.ContainsFunc(members, func(at netip.AddrPort) bool { return at.String() == name })
		return isMember || slices.Contains(saved.Seeds, name)
	})
}

// SetSeeds saves other seeds with the next state. Any goroutine but the loop may call it.
func (s *Dir) SetSeeds(seeds Seeds) {
	if s == nil {
		return
	}
	s.cfg.Env.DoIfOpen(func() {
		s.seeds = seeds.names()
		s.Touch()
	})
}
