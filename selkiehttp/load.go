package selkiehttp

import (
	"net/netip"
	"sync"

	"github.com/selkie-go/selkie"
)

const (
	// maxChoices is how many endpoints are compared for a request without a key.
	maxChoices = 8
	// maxFailed limits the failures that are remembered, because an endpoint that has gone never answers again.
	maxFailed = 4096
)

// A load counts the requests that wait for the headers of a response. They pile up at an endpoint that is dead, hung or
// out of reach, which then gets no more. The zero value is ready.
type load struct {
	mu         sync.Mutex
	unanswered map[netip.AddrPort]int  // Endpoints without such requests have no entry.
	failed     map[netip.AddrPort]bool // The latest request to each of these endpoints failed.
}

// preferIdle takes endpoints in random order, and moves the one with the fewest unanswered requests to the front.
//
// An endpoint that fails at once always looks idle. So an endpoint whose latest request failed never moves forward:
// it gets at most its random share of the requests, which also reveal when it has recovered.
func (l *load) preferIdle(endpoints []selkie.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	best := 0
	for i, e := range endpoints {
		if !l.failed[e.Addr] && l.unanswered[e.Addr] < l.unanswered[endpoints[best].Addr] {
			best = i
		}
	}
	// The others keep their order, in which the endpoints of different members come first.
	chosen := endpoints[best]
	copy(endpoints[1:], endpoints[:best])
	endpoints[0] = chosen
}

// begin counts a request until the matching call of end.
func (l *load) begin(at netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unanswered == nil {
		l.unanswered = make(map[netip.AddrPort]int)
		l.failed = make(map[netip.AddrPort]bool)
	}
	l.unanswered[at]++
}

func (l *load) end(at netip.AddrPort, failed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unanswered[at]--
	if l.unanswered[at] == 0 {
		delete(l.unanswered, at)
	}
	delete(l.failed, at)
	if failed {
		if len(l.failed) == maxFailed {
			clear(l.failed)
		}
		l.failed[at] = true
	}
}
