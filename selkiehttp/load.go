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
	silences  silences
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

// passOver takes the endpoints of a key in their order. If the first hangs, it moves others to the
// front.
func (l *load) passOver(endpoints []selkie.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silences.passOver(endpoints, time.Now())
}

// An outcome says how the wait for a response has ended.
type outcome struct {
	isAnswered  bool
	hasFailed   bool // There was an error, or a status of 400 or above.
	hasTimedOut bool
}

// An openRequest is a request that waits for its response.
type openRequest struct {
	began  time.Time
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
	request := openRequest{began: time.Now(), hasKey: hasKey}
	switch b := l.endpoints[at]; {
	case !hasKey:
		request.ticket = l.endpoints.begin(at, request.began)
	case b != nil && b.latest != nil:
		request.ticket = b.latest
	default:
		request.ticket = new(ticket)
	}
	return request
}

func (l *load) end(at netip.AddrPort, request openRequest, result outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	ended := request.ticket
	if request.hasKey {
		ended = new(*ended) // Only a copy ends, because the earlier request may still be open.
	}
	l.endpoints.end(at, ended, result.isAnswered, result.hasFailed, now)
	switch {
	case result.isAnswered:
		l.silences.noteAnswer(at, now)
	case result.hasTimedOut:
		l.silences.noteTimeout(at, request.began, now)
	}
}
