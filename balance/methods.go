package balance

import (
	"math/rand/v2"
	"net/netip"
	"time"
)

// This file serves clients whose calls have methods, of which one may hang while the others work.

// A target is one method at one endpoint.
type target struct {
	addr   netip.AddrPort
	method string
}

// Choose takes the place of [Load.Divert] for a client that calls [Load.BeginMethod]. It returns the
// address whose turn it is, unless that is behind, as a whole or with the method, and another can
// take the call. There must be at least one address.
func (l *Load) Choose(addrs []netip.AddrPort, method string) netip.AddrPort {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	own := addrs[l.nextTurn(method)%uint32(len(addrs))]
	if !l.endpoints.isBehind(own, now) && !l.methods.isBehind(target{own, method}, now) {
		return own
	}
	// Several slow methods together keep a healthy endpoint behind, and use up its trials. It is
	// answering, so a method that has nothing open there may go on.
	if l.methods[target{own, method}] == nil && now.Sub(l.endpoints[own].answeredAt) < probeInterval {
		return own
	}
	// Drawing among all that can take the call keeps the next in turn from getting a double share.
	chosen := own
	candidates := 0
	first := rand.IntN(len(addrs))
	for i := range min(len(addrs), Choices) {
		addr := addrs[(first+i)%len(addrs)]
		if !l.endpoints.keepsUpBetter(addr, own, now) || !l.methods.canTakeFrom(target{addr, method}, target{own, method}, now) {
			continue
		}
		candidates++
		if rand.IntN(candidates) == 0 {
			chosen = addr
		}
	}
	return chosen
}

func (l *Load) nextTurn(method string) uint32 {
	turn, isKnown := l.turns[method]
	if !isKnown {
		turn = rand.Uint32() // Clients that start together must not all begin with the same endpoint.
		if l.turns == nil || len(l.turns) == maxBacklogs {
			l.turns = make(map[string]uint32)
		}
	}
	l.turns[method] = turn + 1
	return turn
}

// BeginMethod is like [Load.Begin], and also counts the call for its method. It suits clients that
// learn only of the end of a call. An open stream then counts as unanswered, but only until a later
// call has been answered.
func (l *Load) BeginMethod(at netip.AddrPort, method string) Call {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.newCall(target{at, method})
	// A call goes to a method that is behind if it has a key, or if the method is slow everywhere.
	// It must not put off the endpoint's next trial, or the other methods would never return there.
	// With its empty ticket, its answer still shows that the endpoint is answering.
	if l.methods.isBehind(c.to, c.began) {
		c.atEndpoint = new(ticket)
	} else {
		c.atEndpoint = l.endpoints.begin(at, c.began)
	}
	c.atMethod = l.methods.begin(c.to, c.began)
	return c
}
