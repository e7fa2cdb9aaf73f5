package delivery

import (
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

// An uplink says whether the streams of this node fill its own link, which all lines share (rule
// Q7). Probes would only add to that load, and a detour would send the same bytes over it again. Its
// methods may be called concurrently.
//
// TODO: Requests of 50 kB can be sent twice, and time out, if dozens share a fair queue of
// 256 kbit/s, or ten share one of 128 kbit/s. On the first, datagrams can stall for long enough to
// look like a cut. On the second, the streams outlast their watchdog. The system's count of
// acknowledged bytes would show that they still move.
type uplink struct{ fullUntil atomic.Int64 }

// explains reports whether a full link explains why the stream of a call has brought no reply yet.
func (u *uplink) explains(c *call, now swim.Instant) bool {
	isUnderWay := c.progress != paths.Waiting && c.progress != paths.Failed
	return isUnderWay && now < swim.Instant(u.fullUntil.Load())
}

// noteLateReply notes that a queue has delayed the reply to a probe or a search.
func (l *line) noteLateReply(now swim.Instant) {
	for _, c := range l.calls {
		if c.progress != paths.Waiting && !l.fits(c) {
			l.uplink.fullUntil.Store(int64(now.Add(paths.CongestionTime)))
			return
		}
	}
}
