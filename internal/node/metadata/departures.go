package metadata

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// The last tags of a member that has left say whether it only restarts, in which case its services
// stay in use. A node that has missed those tags asks the other members for them, but not for long,
// because nobody may have them.
const (
	departureSearchTime = 2 * time.Second
	maxDepartures       = 64
)

// A departure is a member that has left, and whose last metadata is missing.
type departure struct {
	id      swim.ID
	learned swim.Instant
}

// addDeparture reports whether to look for the metadata of a member that is no longer active.
func (s *Store) addDeparture(m swim.Member[swim.ID]) bool {
	if m.State != swim.Left || s.names.Version(ownerOf(m.ID)) >= m.Metadata || len(s.departures) == maxDepartures {
		return false
	}
	s.departures = append(s.departures, departure{m.ID, s.loop.Clock()})
	return true
}

func (s *Store) isDeparture(id swim.ID) bool {
	return slices.ContainsFunc(s.departures, func(d departure) bool { return d.id == id })
}

// SoughtDeparture returns a member that has left, and whose last tags the node still looks for. It
// ignores the departures of which the node has learned after the given instant.
func (s *Store) SoughtDeparture(learnedBy swim.Instant) (swim.ID, bool) {
	for _, d := range s.departures {
		m, _ := s.core.Member(d.id.Addr())
		if d.learned <= learnedBy && m.ID == d.id && s.IsSeeking(m) {
			return d.id, true
		}
	}
	return swim.ID{}, false
}

// expireDepartures needs no timer, because it precedes every request for metadata.
func (s *Store) expireDepartures() {
	for len(s.departures) > 0 && s.departures[0].learned.Add(departureSearchTime) <= s.loop.Clock() {
		if id := s.departures[0].id; !s.loop.IsActive(id) {
			s.names.Expect(ownerOf(id), 0)
		}
		s.departures = s.departures[1:]
	}
}

// Item returns the metadata of a member in the form that [Store.Adopt] takes, or nil.
func (s *Store) Item(id swim.ID) []byte { return s.names.Item(ownerOf(id)) }

// Adopt takes the metadata of a member that is down from another node, because the member itself
// cannot be asked. The item may be empty.
func (s *Store) Adopt(m swim.Member[swim.ID], item []byte) error {
	if len(item) == 0 {
		return nil
	}
	s.names.Expect(ownerOf(m.ID), m.Metadata)
	defer s.names.Expect(ownerOf(m.ID), 0)
	_, err := s.names.Exchange(time.Now(), item, 0)
	return err
}
