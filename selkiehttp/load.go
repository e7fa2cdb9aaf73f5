package selkiehttp

import (
	"net/netip"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// maxChoices is how many endpoints are drawn for a request without a key.
const maxChoices = 8

// A load follows the requests that wait for the headers of a response. They pile up at an endpoint
// that is dead, hung or out of reach. The zero value is ready.
type load struct {
	mu        sync.Mutex
	endpoints backlogs[netip.AddrPort]
}

// divert takes endpoints in random order. If the first is behind, it moves one to the front that
// can take its request.
func (l *load) divert(endpoints []selkie.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !l.endpoints.isBehind(endpoints[0].Addr, now) {
		return
	}
	for i, e := range endpoints {
		if l.endpoints.canTakeFrom(e.Addr, endpoints[0].Addr, now) {
			// The others keep their order, in which the endpoints of different members come first.
			copy(endpoints[1:], endpoints[:i])
			endpoints[0] = e
			return
		}
	}
}

// An openRequest is a request that waits for its response.
type openRequest struct {
	hasKey bool
	// ticket is the request's own if it has no key. Otherwise it is that of the latest counted
	// request before it, or an empty one.
	ticket *ticket
}

// begin notes a request, which must be passed to end.
//
// A request with a key is not counted. It also goes to an endpoint that is behind, where it would
// put off the next trial for ever. Its answer still shows that the earlier requests are only slow.
func (l *load) begin(at netip.AddrPort, hasKey bool) openRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.endpoints == nil {
		l.endpoints = make(backlogs[netip.AddrPort])
	}
	if !hasKey {
		return openRequest{ticket: l.endpoints.begin(at, time.Now())}
	}
	if b := l.endpoints[at]; b != nil && b.latest != nil {
		return openRequest{hasKey: true, ticket: b.latest}
	}
	return openRequest{hasKey: true, ticket: new(ticket)}
}

func (l *load) end(at netip.AddrPort, request openRequest, isAnswered, hasFailed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ended := request.ticket
	if request.hasKey {
		ended = new(*ended) // Only a copy ends, because the earlier request may still be open.
	}
	l.endpoints.end(at, ended, isAnswered, hasFailed, time.Now())
}
