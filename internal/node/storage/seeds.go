package storage

import (
	"slices"

	"github.com/selkie-go/selkie/internal/input"
)

// This file compares the seeds of a process with those of the former one (rule K2 of replication).

// Seeds are the seeds that a node was given.
type Seeds struct {
	Fixed      []string
	HasSources bool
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

// areAllNew reports whether there are seeds, of which none is known to be a former seed or member.
func (s Seeds) areAllNew(formerSeeds, formerMembers []string) bool {
	switch {
	case formerSeeds == nil:
		return false
	case s.HasSources:
		return len(formerSeeds) == 0
	}
	names := s.names()
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		return slices.Contains(formerSeeds, name) || slices.Contains(formerMembers, name)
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
