package pace

import "time"

// Work that can be put off, such as diagnosis, waits until the node is calm. A node is busy while
// its own goroutines run late, as they do on a crowded machine, or while the answers of several
// members come close to the timeout of a probe. Its timeouts then say little about the network, and
// each further connection makes matters worse.

// settleTime is for how long a node stays busy after it was last late.
const settleTime = 2 * time.Second

// NoteLateness records how far behind schedule the node started a task. A long delay marks the node
// as busy.
func (b *Budget) NoteLateness(late time.Duration) {
	if late <= b.trips.target {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.busyTill = time.Now().Add(settleTime)
}

// IsLinkFull reports whether the node's own data has lately filled its link. A handshake may then
// take seconds.
func (b *Budget) IsLinkFull() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Before(b.fullTill)
}

// UntilCalm returns how long the node will be busy if it is not late again. That is zero if it is
// calm.
func (b *Budget) UntilCalm() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(time.Until(b.busyTill), time.Until(b.trips.slowAt().Add(settleTime)), 0)
}

// IsCalm reports whether the node has time for work that can be put off.
func (b *Budget) IsCalm() bool { return b.UntilCalm() == 0 }

// A busy node may test the ports of other members probeBurst times at once, and then once in
// probeInterval.
const probeBurst, probeInterval = 6, time.Second

// AllowProbe reports whether a connection may be opened to test the port of a member, and counts
// it. Such a test never waits, and a single failure gets all that it needs. But when many members
// stop at once, each of the others would test all of them, so a busy node leaves most to the
// timeouts of the protocol.
func (b *Budget) AllowProbe() bool {
	if b.IsCalm() {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	used := max(time.Until(b.probesUsedTill), 0) + probeInterval
	if used > probeBurst*probeInterval {
		return false
	}
	b.probesUsedTill = time.Now().Add(used)
	return true
}

// A Deferral puts off a recurring task while the node is busy, but not for good. One goroutine owns
// it.
type Deferral struct {
	budget *Budget
	since  time.Time // since is when the task was first put off, or zero if it is not waiting.
}

// longestDeferral is the maximum time that a task is deferred while the node is busy.
const longestDeferral = time.Minute

// NewDeferral returns the deferral of one task.
func (b *Budget) NewDeferral() Deferral { return Deferral{budget: b} }

// Wait returns the delay until Wait should be called again, or zero if the task should run now.
func (d *Deferral) Wait() time.Duration {
	wait := d.budget.UntilCalm()
	if d.since.IsZero() {
		d.since = time.Now()
	}
	wait = min(wait, longestDeferral-time.Since(d.since))
	if wait <= 0 {
		d.since = time.Time{}
	}
	return max(wait, 0)
}
