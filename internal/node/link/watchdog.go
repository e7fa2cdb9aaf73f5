package link

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
)

var errStalled = errors.New("selkie: the stream makes no progress")

// A watchdog ends the context of a stream that makes no progress. A stream that is merely slow has
// no time limit.
//
// A large question on a shared link may take minutes, which is too long to wait for the diagnosis
// of a firewall. The watchdog therefore reports an open stream as soon as it has been quiet for
// quietTime.
type watchdog struct {
	stalled, report func()
	silence         time.Duration
	transfer        time.Duration // transfer is how long the bytes whose progress cannot be seen take on an otherwise idle link.
	asking          *atomic.Int32
	// isPaced says that the question belongs to replication, which has other ways to try if its
	// stream stalls.
	isPaced bool

	mu        sync.Mutex
	timer     *time.Timer
	progress  time.Time // progress is when bytes last moved. It is zero until the stream is open.
	reported  time.Time // reported is the value of progress when the stream was last reported.
	company   int32     // company is the most questions that were seen to run at the same time.
	isStopped bool
}

const (
	// maxSharing bounds by what factor other streams extend the time for a paced transfer. They may
	// be stalled too.
	maxSharing = 8
	// quietTime exceeds the time that a 256 kbit/s link needs to carry the initial send window for
	// streams.
	quietTime = 3 * time.Second
)

// IsCrowded reports whether so many transfers of ours are running that they may fill the link. If
// none has succeeded for a minute, they are more likely stuck. s may be nil.
//
// TODO: While more than twenty requests of 50 kB share a fair queue of 256 kbit/s, the node may
// still report a problem with its streams although they work.
func (s *Streams) IsCrowded() bool {
	return s != nil && s.asking.Load() > maxSharing && time.Since(*s.moved.Load()) < time.Minute
}

// startWatchdog watches the stream of a question. asking counts the watchdogs of a node.
func startWatchdog(q Question, asking *atomic.Int32, stalled, report func()) *watchdog {
	unseen := len(q.Head) + len(q.Payload) + q.AnswerSize
	w := &watchdog{
		stalled: stalled, report: report, silence: q.Silence, transfer: time.Duration(unseen) * time.Second / pace.MinRate,
		asking: asking, isPaced: q.Flight != nil, company: asking.Add(1),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(q.Opening, w.check)
	return w
}

// feed notes some progress. The watchdog may be nil.
func (w *watchdog) feed() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.progress.IsZero() && !w.isStopped {
		w.timer.Reset(min(quietTime, w.silence+w.transfer))
	}
	w.progress = time.Now()
}

// check runs when the stream may have been quiet for too long.
func (w *watchdog) check() {
	isQuiet, isStalled := w.judge()
	if isStalled {
		w.stalled()
	}
	if isQuiet {
		w.report()
	}
}

// judge reports whether the stream is to be reported, and whether it is to be given up. Otherwise
// it sets the timer again.
func (w *watchdog) judge() (isQuiet, isStalled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isStopped || w.progress.IsZero() {
		return false, !w.isStopped
	}
	idle := time.Since(w.progress)
	left := w.allowed() - idle
	isStalled = left <= 0
	// A stream that is given up before quietTime is reported too, unless it had very little time.
	isQuiet = !w.reported.Equal(w.progress) && (idle >= quietTime || (isStalled && w.silence >= slowOpening))
	if isQuiet {
		w.reported = w.progress
	}
	if !isStalled {
		w.timer.Reset(min(left, quietTime-idle%quietTime))
	}
	return isQuiet, isStalled
}

// allowed returns for how long an open stream may show no progress. Other questions share the link,
// including those that began after this one. The mutex is held.
func (w *watchdog) allowed() time.Duration {
	w.company = max(w.company, w.asking.Load())
	sharing := 1 + w.company/2
	if w.isPaced {
		sharing = min(sharing, maxSharing)
	}
	return w.silence + w.transfer*time.Duration(sharing)
}

func (w *watchdog) stop() {
	w.asking.Add(-1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isStopped = true
	w.timer.Stop()
}
