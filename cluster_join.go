package selkie

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

// A listWait waits for the members and entries that a seed has.
type listWait struct {
	loop     *loop.Loop
	shared   *metadata.Store
	arrivals *arrivals

	feeds  uint64          // that had been received before the call
	copied <-chan struct{} // the copy of the entries from before the call

	since, asked time.Time        // when the seed answered, and when it was last asked for its list
	again        <-chan time.Time // when to look again
}

// isDone reports whether we have the members of a seed with their names, and have asked for its
// entries. It gives up after listTime.
func (w *listWait) isDone(seed ID) bool {
	if w.since.IsZero() {
		w.since, w.asked = time.Now(), time.Now()
	}
	if w.loop.Wire().Foreign() || time.Since(w.since) > listTime {
		return true
	}
	w.again = time.After(listPause)
	done := false
	w.loop.DoIfOpen(func() {
		if w.hasList(seed) {
			done = w.shared.CopyAgain(seed, w.copied) && len(w.arrivals.held) == 0
			w.copied = nil
		}
	})
	return done
}

const (
	listPause = 50 * time.Millisecond
	listTime  = 2 * time.Second // the rest is found by the protocol
)

// hasList reports whether we have read the members of a seed. If no feed has come since the call of Join, it asks the
// seed again, unless it has just done so. The loop calls it.
func (w *listWait) hasList(seed ID) bool {
	core := w.loop.Core()
	if core.Stats().Received[swim.MessageFeed] != w.feeds {
		return !core.Reading()
	}
	if time.Since(w.asked) > core.Config().Period/2 { // rule 9.4
		w.asked = time.Now()
		w.loop.LogDropped(core.Announce(seed, w.loop.Outbox()))
	}
	return false
}

// copyMaps begins to copy the maps of a member. The loop calls it.
func (n *Node) copyMaps(from ID) { n.mapsCopied = n.maps.replicated.Copy(from) }

// catchUp schedules comparisons of our members with those of another one. Gossip misses some of the
// members that join at the same time as we do, and probes would take seconds to find them.
type catchUp struct {
	left int
	due  swim.Instant // never if none is left
}

func (c *catchUp) begin(now swim.Instant) {
	*c = catchUp{left: catchUpTimes, due: now.Add(catchUpFirst)}
}

// isDue reports whether it is time to compare.
func (c *catchUp) isDue(now swim.Instant) bool {
	if now < c.due {
		return false
	}
	c.left--
	c.due = now.Add(catchUpFirst << (catchUpTimes - c.left))
	if c.left == 0 {
		c.due = loop.Never
	}
	return true
}

const (
	catchUpTimes = 3
	catchUpFirst = 400 * time.Millisecond
)

// copyTime is how long Join waits for entries. The fetch goes on after that.
const copyTime = 3 * time.Second

// waitForCopy waits for the entries from before we joined, for a limited time.
func (n *Node) waitForCopy(ctx context.Context) {
	var copies []<-chan struct{}
	n.loop.DoIfOpen(func() { copies = append(copies, n.shared.Copied(), n.mapsCopied) })
	ctx, cancel := context.WithTimeout(ctx, copyTime)
	defer cancel()
	for _, copied := range copies {
		select {
		case <-copied:
		case <-ctx.Done():
		case <-n.loop.Stopped():
		}
	}
}
