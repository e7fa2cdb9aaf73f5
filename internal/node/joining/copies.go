package joining

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A node usually learns from digests that it should copy the maps of a member. They come with the
// answers to its probes, which are rare while many members are missing. This file has the copies
// that the node asks for by itself (rules J9 and J10).

// A copySchedule says when the node next asks for the maps. The zero value schedules nothing.
type copySchedule struct {
	isOn  bool
	due   swim.Instant
	pause time.Duration
}

// remembered returns the active members of a saved state that have not answered, and for which
// nobody has vouched.
func (m *Machine) remembered() map[swim.ID]bool {
	ids := make(map[swim.ID]bool)
	for member := range m.cfg.Core.Doubted() {
		if member.Active() {
			ids[member.ID] = true
		}
	}
	return ids
}

// followRecall gives the members of a saved state a round trip to answer, and schedules copies if
// some have not.
func (m *Machine) followRecall(now swim.Instant) {
	roundTrip := m.cfg.Core.Config().RoundTrip
	if m.recallEnds == loop.Never {
		m.recallEnds = now.Add(roundTrip)
	}
	if m.recallEnds == 0 || now < m.recallEnds {
		return
	}
	m.recallEnds = 0
	if !m.copies.isOn && len(m.remembered()) > 0 {
		m.copies = copySchedule{isOn: true, due: now, pause: roundTrip}
	}
}

// askForMaps keeps copying the maps of the seed or the oldest member until a copy is accepted. Its
// pauses grow to a period.
func (m *Machine) askForMaps(now swim.Instant) {
	s := &m.copies
	s.isOn = s.isOn && !m.standing.HasMaps()
	if !s.isOn || now < s.due {
		return
	}
	s.pause = min(2*s.pause, m.cfg.Core.Config().Period)
	s.due = now.Add(s.pause)
	if loop.IsActive(m.cfg.Core, m.refresh.seed) {
		m.cfg.CopyMaps(m.refresh.seed)
	} else if oldest := m.oldestMembers(now); len(oldest) > 0 {
		m.cfg.CopyMaps(oldest[0])
	}
}

// copyFromOlder makes a node that was alone copy the oldest member's maps, even if its own are
// equal. Until then its maps are not accepted as the cluster's, and each member that joins through
// it has to find another source (rule J1).
func (m *Machine) copyFromOlder(now swim.Instant) {
	if !m.hasHeardOlder || m.founding.hasFounded || now < m.rejoinAt {
		return
	}
	m.hasHeardOlder = false
	m.rejoinAt = now.Add(syncPatience)
	if m.standing.WasAlone && m.knowsOlderThan(m.cfg.Core.Self().ID, now) {
		m.cfg.CopyMaps(m.oldestMembers(now)[0])
	}
}
