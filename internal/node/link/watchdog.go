package link

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
)

var errStalled = errors.New("selkie: the stream makes no progress")

// A watchdog ends the context of a stream that makes no progress. A slow one may take any time.
type watchdog struct {
	timer    *time.Timer
	silence  time.Duration
	transfer time.Duration // of the bytes whose progress cannot be seen, if they have the link to themselves
	asking   *atomic.Int32
}

// maxSharing bounds by what factor other streams extend the time for a transfer. They may be stalled too.
const maxSharing = 8

// startWatchdog watches the stream of a question. asking counts the watchdogs of a node.
func startWatchdog(q Question, asking *atomic.Int32, stalled func()) *watchdog {
	asking.Add(1)
	unseen := len(q.Head) + len(q.Payload) + q.AnswerSize
	return &watchdog{time.AfterFunc(q.Opening, stalled), q.Silence, time.Duration(unseen) * time.Second / pace.MinRate, asking}
}

// feed notes some progress. The watchdog may be nil.
func (w *watchdog) feed() {
	if w != nil {
		w.timer.Reset(w.silence + w.transfer*time.Duration(min(1+w.asking.Load()/2, maxSharing)))
	}
}

func (w *watchdog) stop() {
	w.timer.Stop()
	w.asking.Add(-1)
}
