package joining

import (
	"iter"
	"time"

	"github.com/selkie-go/selkie/swim"
)

const (
	// restartWait is how long a node that had left waits for the next of its saved members to
	// return.
	restartWait = 20 * time.Second
	// bootstrapWait replaces restartWait while a strict bootstrap is undecided. That can take as
	// long as a DNS answer is cached, and an orchestrator may start the other members only
	// afterwards.
	bootstrapWait = 2 * time.Minute
)

// A restartWaiter keeps a node that had left from reporting its saved members down. If the whole
// cluster was stopped, they have left too, and are about to start again. They may return one by
// one, so each arrival renews the wait. The zero value does not wait. The loop owns it.
type restartWaiter struct {
	clock func() swim.Instant
	await func(time.Duration) // await tells the core how much longer to wait.

	absent          map[swim.ID]bool // absent has the saved members that were not heard yet. It is nil when the wait is over.
	until           swim.Instant
	renewals        int // This many more arrivals may renew the wait.
	hasArrival      bool
	isBootstrapping bool
}

// begin starts to wait for the active members of a saved state.
func (w *restartWaiter) begin(saved iter.Seq[swim.Member[swim.ID]], isStrict bool) {
	w.absent = make(map[swim.ID]bool)
	for m := range saved {
		w.absent[m.ID] = true
	}
	w.renewals = len(w.absent)
	w.isBootstrapping = isStrict
	w.hasArrival = false // The saved members have come up without sending a packet.
	if isStrict {
		w.waitFor(bootstrapWait)
	} else {
		w.waitFor(restartWait)
	}
}

// run renews the wait after progress. isDecided says that the node has joined or started a cluster.
func (w *restartWaiter) run(isDecided bool) {
	if w.absent == nil || w.clock() >= w.until {
		w.absent = nil
		return
	}
	hasProgress := w.hasArrival || (w.isBootstrapping && isDecided)
	if w.renewals == 0 || !hasProgress {
		return
	}
	if w.hasArrival {
		w.renewals--
	}
	w.hasArrival = false
	w.isBootstrapping = false
	w.waitFor(restartWait)
}

func (w *restartWaiter) waitFor(d time.Duration) {
	w.until = w.clock().Add(d)
	w.await(d)
}
