package mapstore

import (
	"context"
	"maps"
	"strings"
	"time"
	"weak"

	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/node/replication"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/status"
	"github.com/selkie-go/selkie/swim"
)

// A Config connects a [Store] to its node.
type Config struct {
	Cluster replication.Cluster
	// Replication has the fields that other parts provide. The Store sets Now, WriterOf,
	// WrongClock and Outdated.
	Replication replication.MapsConfig
	Joining     Joining
	Problems    *problem.List
	IsForeign   bool            // The wire is foca's, which has no maps.
	Stopped     <-chan struct{} // The channel is closed when the node stops.
	Now         func() time.Time
	Describe    func(swim.ID) string // It returns the name and the address of a member.
}

// Joining says what the node knows of its cluster.
type Joining interface {
	Status() status.Status
	// Await waits until the status satisfies a condition.
	Await(ctx context.Context, holds func(status.Status) bool) error
}

// A Store has all maps of a node.
type Store struct {
	cfg        Config
	replicated *replication.Maps
	wereSaved  bool

	// The lock of the replicated store guards these fields.
	open    map[string]openMap
	pruneAt int // Unused maps are pruned when open reaches this size.

	// Diagnose remembers how many entries were refused, and when that number last grew.
	refused   uint64
	refusedAt time.Time
}

// An openMap is a map that the application has opened. An empty map is kept only while the
// application references it, so that neither arbitrary names nor emptied maps fill memory.
type openMap struct {
	weak.Pointer[Map]
	kept *Map
}

// WriterOf returns the number that identifies a member in the stamps of its entries.
func WriterOf(id swim.ID) uint64 { return replica.WriterAt(id.Addr().String()) }

// New returns a Store that replicates entries, which have been loaded from the disk already, and
// passes their changes to the open maps.
func New(entries *replica.Store, cfg Config) *Store {
	s := &Store{cfg: cfg, wereSaved: entries.Usage().Entries > 0, open: make(map[string]openMap)}
	entries.Changed = func(e *replica.Entry) {
		if open := s.open[e.Map].Value(); open != nil {
			s.change(open, e)
		}
	}
	cfg.Replication.Now = cfg.Now
	cfg.Replication.WriterOf = WriterOf
	cfg.Replication.WrongClock = s.wrongClock
	cfg.Replication.Outdated = s.reportOutdated
	s.replicated = replication.NewMaps(cfg.Cluster, entries, cfg.Replication)
	return s
}

// Replicated returns what keeps the entries equal to those of the other members. The node runs it.
func (s *Store) Replicated() *replication.Maps { return s.replicated }

// WereSaved reports whether the data directory had entries when the node started.
func (s *Store) WereSaved() bool { return s.wereSaved }

// Sizes returns the number of keys in each non-empty map, by map name.
func (s *Store) Sizes() (keys map[string]int) {
	s.replicated.With(func(store *replica.Store) { keys = store.Sizes() })
	return keys
}

// Open returns the map with a name. All callers get the same one while any of them references it.
func (s *Store) Open(name string) (found *Map) {
	s.replicated.With(func(store *replica.Store) {
		if found = s.open[name].Value(); found != nil {
			return
		}
		found = &Map{store: s, name: name, watchers: make(map[*watcher]struct{})}
		if len(s.open) >= s.pruneAt {
			maps.DeleteFunc(s.open, func(_ string, o openMap) bool { return o.Value() == nil })
			s.pruneAt = 2*len(s.open) + 64
		}
		if len(name) <= replica.MaxName { // A map with a longer name can never have an entry.
			s.open[strings.Clone(name)] = openMap{Pointer: weak.Make(found)}
		}
		for e := range store.Map(name) {
			s.change(found, e)
		}
	})
	return found
}

func (s *Store) change(m *Map, e *replica.Entry) {
	var kept *Map
	if m.change(e) > 0 {
		kept = m
	}
	if o := s.open[e.Map]; o.kept != kept {
		s.open[e.Map] = openMap{o.Pointer, kept}
	}
}

// Sweep drops the tombstones that have expired.
func (s *Store) Sweep() {
	s.replicated.With(func(store *replica.Store) { store.Sweep(s.cfg.Now()) })
}
