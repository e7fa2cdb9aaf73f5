package selkiehttp

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

const (
	// reviewInterval is how often the members of open calls are polled. No event says when an
	// endpoint stops being stale.
	reviewInterval = time.Second
	// quietGrace is how long a call may be without data once its member is down, because its server
	// may still work. A review that finds the member alive can come just before the verdict.
	quietGrace = 10*time.Second + reviewInterval
	// staleGrace is how long calls go on after their endpoint was last stale. When a node that was
	// cut off is back, the first member that it hears makes all others look dead until they have
	// returned too.
	staleGrace = 30 * time.Second
)

// A watcher ends the quiet calls whose member is down. It has no goroutine, and its timer runs only
// while calls are open, so a Transport needs no closing. The zero value is ready.
type watcher struct {
	mu    sync.Mutex
	calls map[*call]bool // The map is nil while the timer is not running.
}

// begin returns a call to an endpoint, which is watched until it is finished or ctx ends.
func (w *watcher) begin(ctx context.Context, node *selkie.Node, to selkie.Endpoint) *call {
	c := &call{watcher: w, addr: to.Addr, member: to.Member()}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	c.sparedUntil = time.Now().Add(quietGrace)
	if to.Stale {
		c.sparedUntil = time.Now().Add(staleGrace)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.calls == nil {
		w.calls = make(map[*call]bool)
		time.AfterFunc(reviewInterval, func() { w.review(node) })
	}
	w.calls[c] = true
	return c
}

func (w *watcher) forget(c *call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.calls, c)
}

// review ends the calls that will never be answered, and schedules the next review if any call
// remains.
func (w *watcher) review(node *selkie.Node) {
	w.mu.Lock()
	calls := slices.Collect(maps.Keys(w.calls))
	w.mu.Unlock()

	lost, isInUse := findLost(node, calls)
	// Calls can share a connection, so all of them get the reason before any connection is closed.
	for _, c := range lost {
		c.cancel(fmt.Errorf("selkiehttp: %v: %w", c.addr, errDown))
	}
	for _, c := range lost {
		// With HTTP/2, a call that goes on may use the same connection.
		if c.isUpgraded.Load() || !isInUse[c.addr] {
			c.disconnect()
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.calls, func(c *call, _ bool) bool { return c.ctx.Err() != nil })
	if len(w.calls) == 0 {
		w.calls = nil
		return
	}
	time.AfterFunc(reviewInterval, func() { w.review(node) })
}

// findLost refreshes the member of each call, and returns the calls that will never be answered.
// isInUse has the endpoints whose member is down, but to which some request goes on.
func findLost(node *selkie.Node, calls []*call) (lost []*call, isInUse map[netip.AddrPort]bool) {
	now := time.Now()
	mayServe := make(map[netip.AddrPort]bool)
	isInUse = make(map[netip.AddrPort]bool)
	for _, c := range calls {
		// A member that was forgotten keeps its last state.
		if latest, ok := node.Member(c.member.Addr()); ok {
			c.member = latest
		}
		hasData := c.hasData.Swap(false)
		if !isSilentAndDown(c.member) {
			c.sparedUntil = now.Add(quietGrace)
			continue
		}
		if _, ok := mayServe[c.addr]; !ok {
			mayServe[c.addr] = mayStillServe(node, c.member, c.addr)
		}
		if mayServe[c.addr] {
			c.sparedUntil = now.Add(staleGrace)
		} else if hasData && c.sparedUntil.Sub(now) < quietGrace {
			c.sparedUntil = now.Add(quietGrace)
		}
		if !now.Before(c.sparedUntil) {
			lost = append(lost, c)
		} else if !c.isUpgraded.Load() {
			isInUse[c.addr] = true
		}
	}
	return lost, isInUse
}

// isSilentAndDown reports whether a member is down and its machine has not responded at all. If
// only the process died, the OS has closed its connections, so any that remain lead to a server
// that has outlived its agent.
func isSilentAndDown(m selkie.Member) bool { return m.State == selkie.Down && !m.Gone() }

// mayStillServe reports whether a server may still run at an address although its member is down.
// That is so if the address is still an endpoint. A drained or failing offer is never an endpoint,
// so the other endpoints of its service show whether the node may be cut off: it then keeps them
// although their members are not alive.
func mayStillServe(node *selkie.Node, m selkie.Member, at netip.AddrPort) bool {
	ended, cancel := context.WithCancel(context.Background())
	cancel() // Resolve then never waits.
	_, isDrained := m.Drained()
	for service := range m.Services() {
		if service.Addr != at {
			continue
		}
		isExcluded := isDrained || service.Failure != ""
		isReason := func(e selkie.Endpoint) bool { return e.Addr == at || (isExcluded && e.Member().State != selkie.Alive) }
		set, err := node.Resolve(ended, service.Name)
		if err != nil || slices.ContainsFunc(set.All(), isReason) {
			return true
		}
	}
	return false
}
