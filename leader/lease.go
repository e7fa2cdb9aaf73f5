package leader

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A Lease is the right to do one job. Its methods may be called from any goroutine.
type Lease struct {
	token   uint64
	group   wire.GroupID
	machine machine
	timing  timing
	node    *selkie.Node

	isEvicted atomic.Bool

	// offering is a lock. It is held during calls of the node, and a mutex would then stop the virtual
	// clock of a test that has frozen that.
	offering chan struct{}
	services []string // services has the names that Offer has announced.

	mu      sync.Mutex
	renewed instant       // renewed is when the latest successful request was sent.
	ended   chan struct{} // ended is closed when the lease is lost or given up.
}

// Token returns the fencing token of the lease, which stays the same while it is held. It is below
// 2^53, and greater than that of every earlier grant of the group. It also exceeds the tokens of an
// earlier group, unless the wall clock was wrong when one of the two was founded.
func (l *Lease) Token() uint64 { return l.token }

// Valid reports whether the lease is held at this moment. It reads the clocks, so it is right even
// if the process was frozen and the context of the work has not ended yet. Once it has returned
// false, it always does.
func (l *Lease) Valid() bool { return l.remaining() > 0 }

func (l *Lease) remaining() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.remainingLocked()
}

func (l *Lease) remainingLocked() time.Duration {
	select {
	case <-l.ended:
		return 0
	default:
	}
	left := l.timing.validity() - l.machine.since(l.renewed)
	if left <= 0 {
		close(l.ended)
	}
	return left
}

// extend records a renewal, unless the lease has run out before its answer came.
func (l *Lease) extend(sent instant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.remainingLocked() > 0 {
		l.renewed = sent
	}
}

// end makes the lease invalid, and reports whether it was valid until now.
func (l *Lease) end() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasValid := l.remainingLocked() > 0
	if wasValid {
		close(l.ended)
	}
	return wasValid
}

// awaitEnd returns when the lease has ended. Timers stop during a suspend, so it also looks at the
// clocks in between.
func (l *Lease) awaitEnd() {
	for left := l.remaining(); left > 0; left = l.remaining() {
		sleep(context.Background(), min(left, l.timing.renewal()), l.ended)
	}
}

// Offer announces a service for as long as the lease is held, so that DNS, [selkie.Node.Resolve]
// and the clients that use it lead to the holder. It is [selkie.Node.Offer] with the token of the
// lease. The service is withdrawn when the lease is lost, and before it is released. Use the name
// of the service with one lease only.
//
// Callers that are cut off, or need an upgrade, may still reach an earlier holder. So check
// [Lease.Valid] for each request, and fence the writes. The error is [ErrLost] if the lease has
// ended, and otherwise comes from Node.Offer.
func (l *Lease) Offer(s selkie.Service) error {
	l.offering <- struct{}{}
	defer func() { <-l.offering }()
	if !l.Valid() {
		return ErrLost
	}
	s.Token = l.token
	err := l.node.Offer(s)
	if err == nil && !slices.Contains(l.services, s.Name) {
		l.services = append(l.services, s.Name)
	}
	return err
}

func (l *Lease) withdraw() {
	l.offering <- struct{}{}
	defer func() { <-l.offering }()
	for _, name := range l.services {
		_ = l.node.Withdraw(name) // It fails only if the node has left, and then nobody uses its services.
	}
	l.services = nil
}
