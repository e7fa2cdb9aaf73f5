// Package balance keeps the calls of a client away from endpoints that are slow or hang. Packages
// selkiehttp and selkiegrpc use it, and so can a client for any other protocol.
//
// The member list cannot show that a server hangs while its agent is healthy, and finds a dead
// machine only after seconds. A [Load] therefore watches the client's own calls. Let it order the
// endpoints of [selkie.EndpointSet] before each call, and tell it when the call begins and ends.
package balance

import (
	"net/netip"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// Choices is how many endpoints are worth looking at for a call without a key.
const Choices = 8

// A Load follows the calls of one client that wait for an answer. They pile up at an endpoint that
// is dead, hung or out of reach. The zero value is ready, and any goroutine may use it.
type Load struct {
	mu sync.Mutex
	// endpoints notices a server that answers nothing, however many methods the calls have.
	endpoints backlogs[netip.AddrPort]
	// methods notices a method that hangs or fails while the others work.
	methods backlogs[target]
	// silences notices a server that has to give up its keys.
	silences silences
	// turns counts the calls of each method apart. Otherwise a client that alternates between two
	// methods would send each of them to only half of the endpoints.
	turns map[string]uint32
}

// Divert takes the endpoints for a call without a key, in the order of [selkie.EndpointSet.Pick].
// If the first is behind, it moves one to the front that can take the call.
//
// An endpoint is behind if its latest five calls or more are unanswered, and the first of them is
// 250 ms old. It then gets one call every 1 to 8 seconds, until it answers again.
func (l *Load) Divert(endpoints []selkie.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(endpoints) == 0 || !l.endpoints.isBehind(endpoints[0].Addr, now) {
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

// PassOver takes the endpoints for a call with a key, in the order of [selkie.EndpointSet.ForKey].
// If the first hangs, it moves those to the front that answer their calls.
//
// An endpoint hangs once it has answered nothing for a second, and five calls have timed out
// meanwhile. It still gets a trial now and then, and has its keys back with its first answer.
func (l *Load) PassOver(endpoints []selkie.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silences.passOver(endpoints, time.Now())
}

// An Outcome says how the wait for an answer has ended. The zero value suits a cancelled call.
type Outcome struct {
	IsAnswered  bool // The endpoint has answered, even if with an error.
	HasFailed   bool // An endpoint whose latest call has failed gets no calls from the others.
	HasTimedOut bool
}

// A Call waits for its answer.
type Call struct {
	load   *Load
	to     target
	began  time.Time
	hasKey bool
	// atEndpoint is the call's own ticket if it has no key. Otherwise it is that of the latest
	// counted call before it, or an empty one.
	atEndpoint *ticket
	atMethod   *ticket // It is nil unless the call is counted by its method too.
}

// Begin notes a call to an endpoint. Call [Call.End] once, as soon as an answer begins to arrive or
// the call has failed.
func (l *Load) Begin(at netip.AddrPort, hasKey bool) Call {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.newCall(target{addr: at})
	c.hasKey = hasKey
	// A call with a key is not counted. It also goes to an endpoint that is behind, where it would
	// put off the next trial for ever. Its answer still shows that the earlier calls are only slow.
	switch b := l.endpoints[at]; {
	case !hasKey:
		c.atEndpoint = l.endpoints.begin(at, c.began)
	case b != nil && b.latest != nil:
		c.atEndpoint = b.latest
	default:
		c.atEndpoint = new(ticket)
	}
	return c
}

// newCall returns a call without tickets. The mutex is held.
func (l *Load) newCall(to target) Call {
	if l.endpoints == nil {
		l.endpoints = make(backlogs[netip.AddrPort])
		l.methods = make(backlogs[target])
	}
	return Call{load: l, to: to, began: time.Now()}
}

// End notes how a call has ended.
func (c Call) End(result Outcome) {
	l := c.load
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	ended := c.atEndpoint
	if c.hasKey {
		ended = new(*ended) // Only a copy ends, because the earlier call may still be open.
	}
	hasMethod := c.atMethod != nil // A failure then counts only for that method.
	l.endpoints.end(c.to.addr, ended, result.IsAnswered, result.HasFailed && !hasMethod, now)
	if hasMethod {
		l.methods.end(c.to, c.atMethod, result.IsAnswered, result.HasFailed, now)
	}
	switch {
	case result.IsAnswered:
		l.silences.noteAnswer(c.to.addr, now)
	case result.HasTimedOut:
		l.silences.noteTimeout(c.to.addr, c.began, now)
	}
}
