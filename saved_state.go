package selkie

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A savedState is the content of the file.
type savedState struct {
	Addr       netip.AddrPort `json:"addr"`
	Generation uint64         `json:"generation"`
	Cluster    string         `json:"cluster"`
	Keys       []string       `json:"keys,omitempty"` // IDs; the first one sealed
	Members    []savedMember  `json:"members"`
	Maps       []byte         `json:"maps,omitempty"` // a [replica.Snapshot]
}

type savedMember struct {
	savedID
	Incarnation uint64     `json:"incarnation,omitempty"`
	State       swim.State `json:"state"`
	Metadata    uint64     `json:"metadata,omitempty"`
	By          []savedID  `json:"by,omitempty"`
	Remaining   uint32     `json:"remaining,omitempty"`
}

type savedID struct {
	Addr       netip.AddrPort `json:"addr"`
	Generation uint64         `json:"generation"`
}

func saveID(id ID) savedID { return savedID{id.Addr().AddrPort(), id.Generation()} }

func (s savedID) id() (ID, error) { return swim.NewID(s.Addr, s.Generation) }

// restore hands the state to a new core.
func (s *savedState) restore(l *loop) {
	var active []ID
	before, _ := swim.NewID(s.Addr, s.Generation) // zero if it is invalid
	follows := before.Addr() == l.core.Self().ID.Addr()
	err := l.core.Apply(func(yield func(swim.Update[ID]) bool) {
		if follows && !yield(swim.Update[ID]{Member: swim.Member[ID]{ID: before}}) {
			return // members that look for our previous generation find this one
		}
		for _, m := range s.Members {
			id, err := m.id()
			if err != nil || id.Addr() == l.core.Self().ID.Addr() {
				continue
			}
			u := swim.Update[ID]{Member: swim.Member[ID]{ID: id, Incarnation: swim.Incarnation(m.Incarnation), State: m.State, Metadata: m.Metadata}, Remaining: m.Remaining}
			for _, by := range m.By {
				if id, err := by.id(); err == nil {
					u.By = append(u.By, id)
				}
			}
			if m.State.Active() {
				active = append(active, id)
			}
			if !yield(u) {
				return
			}
		}
	}, false, l.out)
	if err != nil {
		l.log.Warn("some saved members were not restored", "error", err)
	}
	// Contact a few members at once, before others suspect us.
	for _, id := range active[:min(len(active), 3)] {
		l.ignore(l.core.Announce(id, l.out))
	}
	l.log.Info("restored", "members", len(s.Members))
}

// savedStateOf returns the state of a core.
func savedStateOf(core *swim.Core[ID, swim.Addr], ours *credentials) *savedState {
	self := core.Self().ID
	s := &savedState{Addr: self.Addr().AddrPort(), Generation: self.Generation(), Cluster: ours.cluster}
	for _, id := range ours.keys {
		s.Keys = append(s.Keys, id.String())
	}
	for u := range core.State() {
		if u.ID == self {
			continue
		}
		m := savedMember{savedID: saveID(u.ID), Incarnation: uint64(u.Incarnation), State: u.State, Metadata: u.Metadata, Remaining: u.Remaining}
		for _, by := range u.By {
			m.By = append(m.By, saveID(by))
		}
		s.Members = append(s.Members, m)
	}
	return s
}

// read parses a state. It returns an error if this node cannot use it.
func (s *savedState) read(content []byte, cfg Config) error {
	if err := json.Unmarshal(content, s); err != nil {
		return err
	}
	if s.Cluster != cfg.Cluster {
		return fmt.Errorf("it is of cluster %q, and this node of %q", s.Cluster, cfg.Cluster)
	}
	var ours []string
	for _, k := range cfg.Keys {
		ours = append(ours, k.ID().String())
	}
	if len(s.Keys) > 0 && !slices.ContainsFunc(s.Keys, func(id string) bool { return slices.Contains(ours, id) }) {
		return fmt.Errorf("it was saved with keys %v, of which this node has none: its keys are %v", s.Keys, ours)
	}
	return nil
}
