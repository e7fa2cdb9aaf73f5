package storage

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/statefile"
)

// This file remembers that the maps were saved under other encryption keys, until the node knows
// whether they are of its cluster (rule K1 of replication). The state cannot do that, because it is
// set aside and written anew when the keys change.

const originFileName = "maps.origin"

// An origin is the content of the file.
type origin struct {
	Keys    []string  `json:"keys,omitempty"`
	Members []string  `json:"members"` // These addresses include the node's own.
	Copy    *copyInfo `json:"copy,omitempty"`
}

// A copyInfo is a [replica.Origin]. It is added to the file once the maps have been loaded.
type copyInfo struct {
	Since   uint64   `json:"since"`
	Until   uint64   `json:"until"`
	Writers []uint64 `json:"writers"`
}

func (s *Dir) originPath() string { return filepath.Join(s.cfg.Path, originFileName) }

// findOrigin notes whether the maps were saved under other keys. It must run before the state is
// set aside.
func (s *Dir) findOrigin() {
	state := statefile.Peek(s.cfg.Path)
	s.trail.load(state)
	s.origin = s.loadOrigin()
	if s.origin != nil && !s.hasOtherKeys(s.origin.Keys) { // The node has its former keys again.
		s.origin = nil
		s.removeOrigin()
		return
	}
	_, noMaps := os.Stat(filepath.Join(s.cfg.Path, mapsFileName))
	if noMaps != nil || !state.Addr.IsValid() || !s.hasOtherKeys(state.Keys) {
		return
	}
	if s.origin == nil {
		s.origin = &origin{Keys: state.Keys}
	}
	// After a second change of keys, the writes since the first are doubted too.
	s.origin.Copy = nil
	s.origin.Members = append(s.origin.Members, state.Addr.String())
	s.origin.Members = append(s.origin.Members, membersOf(state)...)
	s.origin.Members = slices.Compact(slices.Sorted(slices.Values(s.origin.Members)))
	s.saveOrigin()
}

// loadOrigin returns nil if the file is missing or damaged. The maps are then trusted.
func (s *Dir) loadOrigin() *origin {
	var saved origin
	content, err := durable.Load(s.originPath())
	if err != nil || json.Unmarshal(content, &saved) != nil {
		return nil
	}
	return &saved
}

// hasOtherKeys reports whether the node would refuse a member that has only the given keys.
func (s *Dir) hasOtherKeys(keys []string) bool {
	if len(keys) == 0 {
		return s.cfg.Credentials.RequiresKey()
	}
	ours := s.cfg.Credentials.KeyNames()
	return !slices.ContainsFunc(keys, func(id string) bool { return slices.Contains(ours, id) })
}

// Doubt tells the store if its entries may be of another cluster: they were saved under other keys,
// or in an implicit directory, and the seeds give a reason. It is called at the start, and again
// for each seed. writerOf returns the writer at an address.
func (s *Dir) Doubt(store *replica.Store, writerOf func(addr string) uint64) {
	switch {
	case s == nil:
	case s.origin != nil:
		if s.origin.Copy == nil {
			s.origin.Copy = new(copyInfo(store.Origin()))
			s.saveOrigin()
		}
		store.Doubt(withMembers(replica.Origin(*s.origin.Copy), s.origin.Members, writerOf))
		s.origin = nil
		s.trail.setDoubt(store.IsDoubted())
		if !store.IsDoubted() {
			s.removeOrigin()
		}
	case s.cfg.claim != nil && s.trail.beginDoubt(store.HasMetOthers()):
		store.Doubt(s.formerCluster(store, writerOf))
	}
}

// formerCluster describes the loaded entries, with the seeds and members of the saved state.
func (s *Dir) formerCluster(store *replica.Store, writerOf func(addr string) uint64) replica.Origin {
	return withMembers(store.Origin(), slices.Collect(maps.Keys(s.trail.former)), writerOf)
}

// withMembers adds the writers at some addresses to an origin.
func withMembers(o replica.Origin, addresses []string, writerOf func(addr string) uint64) replica.Origin {
	for _, addr := range addresses {
		o.Writers = append(o.Writers, writerOf(addr))
	}
	return o
}

// EndDoubt removes the file, once the journal has saved the removal of any entries. If that fails,
// the next process only asks again.
func (s *Dir) EndDoubt(ctx context.Context) {
	if s.maps.journal.Sync(ctx) == nil {
		s.removeOrigin()
		s.trail.setDoubt(false)
		s.cfg.Env.DoIfOpen(s.Touch)
	}
}

func (s *Dir) saveOrigin() {
	content, err := json.Marshal(s.origin)
	if err == nil {
		err = durable.Store(s.originPath(), 0o600, content)
	}
	if err != nil {
		s.cfg.Env.Log().Warn("a restart will forget that the maps were saved under other keys", "error", err)
	}
}

func (s *Dir) removeOrigin() {
	err := os.Remove(s.originPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.cfg.Env.Log().Warn("a file that is no longer needed stays", "error", err)
	}
}
