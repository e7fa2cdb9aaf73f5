package swim

import "github.com/selkie-go/selkie/internal/sketch"

// quietPeriods is after how many periods without gossip or a new member a core is quiet.
const quietPeriods = 8

// releaseMemory gives back what a burst of changes left behind, now and then while the core is quiet. Pings
// and acks need none of it, so they still allocate nothing.
func (c *Core[ID, Addr]) releaseMemory() {
	if c.stats.Probes%quietPeriods != 0 || c.gossip.updates.len() > 0 {
		return
	}
	since := c.now.Add(-quietPeriods * c.cfg.Period)
	if max(c.sync.digest.changed, c.timers.tasks[TimerGossip].due) > since {
		return
	}
	for _, p := range [...]*Packet[ID]{&c.in, &c.out} {
		if cap(p.Updates) > hintBatch {
			*p = Packet[ID]{Header: p.Header}
		}
	}
	c.join.requests.expire(since)
	c.join.pagesSent.expire(since)
	c.notices.sent.expire(since)
	c.sync.expire(since)
}

// expire gives back the memory of the exchanges that began before an instant.
func (s *syncer[ID, Addr]) expire(before Instant) {
	s.recordsSent.expire(before)
	s.sketch, s.peeler, s.symbols = sketch.Sketch{}, sketch.Peeler{}, nil
	if s.began < before {
		s.cells, s.cellsSent, s.open = nil, 0, false
	}
	for i := range s.incoming {
		if s.incoming[i].began < before {
			s.incoming[i] = exchange[ID]{}
		}
	}
}
