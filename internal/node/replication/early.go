package replication

import (
	"encoding/binary"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file tells the store which of its writes are early, and what the clocks of other members
// show (rule C1).

// earlyTime is for how long after its start the writes of a node that has found no cluster are
// early. The network may come up late. After that, a suspension of the machine is more likely than
// a slow clock, and would make a write seem younger than it is.
const earlyTime = time.Minute

// isEarly reports whether a write is made without the maps of the cluster.
func (m *Maps) isEarly() bool {
	standing := m.cfg.Joining.Standing()
	return !standing.HasMaps() || (standing.WasAlone && time.Since(m.started) < earlyTime)
}

// noteClock gives the store the clock at the start of a message. The member is zero unless the
// message is its answer, because a question may have been relayed.
func (m *Maps) noteClock(s *replica.Store, of swim.ID, message []byte) {
	if !s.HasEarly() {
		return
	}
	if standing := m.cfg.Joining.Standing(); standing.HasMaps() && !standing.WasAlone {
		s.EndEarly()
		return
	}
	var writer uint64
	if of != (swim.ID{}) {
		writer = m.cfg.WriterOf(of)
	}
	s.NoteClock(writer, readClock(message))
}

func readClock(message []byte) time.Time {
	return time.UnixMilli(int64(binary.BigEndian.Uint64(message)))
}
