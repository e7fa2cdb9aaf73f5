package discovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
)

// This file turns the configured seeds into sources.

// ValidateSeeds returns the error that SetSeeds would return.
func ValidateSeeds(seeds []string, sources []Source, isStrict bool) error {
	_, err := sourcesOf(seeds, sources, isStrict)
	return err
}

var errOnlyEmptySeeds = errors.New("Seeds: all entries are empty: give the host:port of a member, " +
	"or no entries at all, because a first member needs none")

// sourcesOf checks seeds and sources. A seed becomes a source that always returns it.
func sourcesOf(seeds []string, sources []Source, isStrict bool) ([]*source, error) {
	// A list of only empty seeds is refused, because it may come from a variable that is not set.
	given := slices.DeleteFunc(slices.Clone(seeds), isBlank)
	if len(seeds) > 0 && len(given)+len(sources) == 0 {
		return nil, errOnlyEmptySeeds
	}
	seeds = given
	if isStrict && len(seeds) > seedset.MaxSeeds {
		return nil, fmt.Errorf("Seeds: a strict bootstrap has to ask all seeds, and allows at most %d", seedset.MaxSeeds)
	}
	var all []*source
	for _, seed := range seeds {
		// An invalid host name is treated like a failed lookup, so that it does not stop the other
		// seeds.
		if _, err := input.ParseSeed(seed); err != nil && !errors.Is(err, input.ErrName) {
			return nil, fmt.Errorf("Seeds: %w", err)
		}
	}
	for _, seed := range seedset.Sample(seeds, seedset.MaxSeeds) {
		all = append(all, newSource(fixedSource(seed)))
	}
	for _, s := range sources {
		if s.Name == "" || s.Find == nil {
			return nil, fmt.Errorf("Sources: source %q needs Name and Find", s.Name)
		}
		all = append(all, newSource(s))
	}
	return all, nil
}

func isBlank(seed string) bool { return strings.TrimSpace(seed) == "" }

func fixedSource(seed string) Source {
	return Source{Name: seed, Find: func(context.Context) ([]string, error) { return []string{seed}, nil }}
}
