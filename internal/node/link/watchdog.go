package link

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
)

var errStalled = errors.New("selkie: the stream makes no progress")

// A watchdog ends the context of a stream that makes no progress. A slow one may take any time.
//
// A large question on a shared link may take minutes, which is too long to wait for the diagnosis of a
// firewall. The watchdog therefore reports an open stream as soon as it has been quiet for quietTime.
type watchdog struct {
	timer    *time.Timer
	quiet    *time.Timer // nil until the stream is open
	report   func()
	silence  time.Duration
	transfer time.Duration // of the bytes whose progress cannot be seen, if they have the link to themselves
	asking   *atomic.Int32
}

const (
	// maxSharing bounds by what factor other streams extend the time for a transfer. They may be stalled too.
	maxSharing = 8
	// quietTime is more than a link of 256 kbit/s takes for the first window of streams.
	quietTime = 3 * time.Second
)

// startWatchdog watches the stream of a question. asking counts the watchdogs of a node.
func startWatchdog(q Question, asking *atomic.Int32, stalled, report func()) *watchdog {
	asking.Add(1)
	unseen := len(q.Head) + len(q.Payload) + q.AnswerSize
	return &watchdog{
		timer: time.AfterFunc(q.Opening, stalled), report: report,
		silence: q.Silence, transfer: time.Duration(unseen) * time.Second / pace.MinRate, asking: asking,
	}
}

// feed notes some progress. The watchdog may be nil.
func (w *watchdog) feed() {
	if w == nil {
		return
	}
	w.timer.Reset(w.silence + w.transfer*time.Duration(min(1+w.asking.Load()/2, maxSharing)))
	if w.quiet == nil {
		w.quiet = time.AfterFunc(quietTime, w.report)
	} else {
		w.quiet.Reset(quietTime)
	}
}

// stop ends the watch. It reports an open stream that was given up before quietTime, unless it had less than slowOpening.
func (w *watchdog) stop() {
	isStalled := !w.timer.Stop()
	w.asking.Add(-1)
	if w.quiet != nil && w.quiet.Stop() && isStalled && w.silence >= slowOpening {
		w.report()
	}
}
