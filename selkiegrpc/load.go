package selkiegrpc

import "sync"

const (
	// maxChoices is how many endpoints are compared for a call without a key.
	maxChoices = 8
	// maxFailed limits the failures that are remembered, because an endpoint that has gone never answers again.
	maxFailed = 4096
)

// A target is one method at one endpoint. Methods are counted apart because gRPC reports only the end of a call, and a
// stream that stays open for hours must not keep the short calls away from its server.
type target struct{ addr, method string }

// A load counts open calls. They pile up at an endpoint that is dead, hung or out of reach, which then gets no more. The
// zero value is ready.
type load struct {
	mu     sync.Mutex
	open   map[target]int  // Targets without open calls have no entry.
	failed map[target]bool // The latest call to each of these targets failed.
}

// choose returns the address with the fewest open calls of method, among up to maxChoices starting at index first.
//
// An endpoint that fails at once always looks idle. So an endpoint whose latest call failed never takes the turn of another. Its
// own turns show when it has recovered.
func (l *load) choose(addrs []string, first int, method string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	best := target{addrs[first], method}
	for i := 1; i < min(len(addrs), maxChoices); i++ {
		next := target{addrs[(first+i)%len(addrs)], method}
		if !l.failed[next] && l.open[next] < l.open[best] {
			best = next
		}
	}
	return best.addr
}

// begin counts a call until the matching call of end.
func (l *load) begin(to target) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = make(map[target]int)
		l.failed = make(map[target]bool)
	}
	l.open[to]++
}

func (l *load) end(to target, failed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[to]--
	if l.open[to] == 0 {
		delete(l.open, to)
	}
	delete(l.failed, to)
	if failed {
		if len(l.failed) == maxFailed {
			clear(l.failed)
		}
		l.failed[to] = true
	}
}
