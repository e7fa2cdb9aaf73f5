package balance

import (
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
)

// An endpoint hangs once it has answered nothing for hungTime, and hungCalls calls have timed out
// meanwhile. A key that moves loses its warm cache, so this needs more evidence than being behind.
const (
	hungCalls = 5
	hungTime  = time.Second
)

// A timeout is held against an endpoint for memoryFactor times as long as its call has waited, and
// at least for leastMemory. That outlasts the pause before the next trial.
const (
	memoryFactor = 10
	leastMemory  = 2 * longestPause
)

// A silence describes the calls to one endpoint that have timed out.
type silence struct {
	answeredAt time.Time // The latest answer came at this time.
	// calls counts the calls that began after that answer and have timed out. The first of them
	// began at since.
	calls int
	since time.Time
	hangs bool
	// doubt rises with each timeout, up to hungCalls, and falls with each answer.
	doubt int

	trialAt time.Time // If the endpoint hangs, it gets its next call with a key at this time.
	until   time.Time // From this time on, neither hangs nor doubt has an effect.
}

// silences finds the endpoints that hang, so that calls with a key can pass over them. The zero
// value is ready. It needs a lock.
type silences struct{ all map[netip.AddrPort]*silence }

func (h *silences) of(at netip.AddrPort) *silence {
	s := h.all[at]
	if s != nil {
		return s
	}
	if h.all == nil || len(h.all) == maxBacklogs {
		h.all = make(map[netip.AddrPort]*silence)
	}
	s = new(silence)
	h.all[at] = s
	return s
}

// noteAnswer notes that an endpoint has answered a call, even if with an error.
func (h *silences) noteAnswer(at netip.AddrPort, now time.Time) {
	s := h.of(at)
	*s = silence{answeredAt: now, doubt: max(s.doubt-1, 0), until: s.until}
}

// noteTimeout notes that the time for a call has run out without an answer. A call that is
// cancelled says nothing about its endpoint, and must not be noted.
func (h *silences) noteTimeout(at netip.AddrPort, began, now time.Time) {
	s := h.of(at)
	s.doubt = min(s.doubt+1, hungCalls)
	s.until = now.Add(max(memoryFactor*now.Sub(began), leastMemory))
	if began.Before(s.answeredAt) {
		return // The endpoint has answered another call meanwhile.
	}
	if s.calls == 0 {
		s.since = began
	}
	s.calls = min(s.calls+1, hungCalls)
	s.hangs = s.calls == hungCalls && now.Sub(s.since) >= hungTime
	s.trialAt = now.Add(probeInterval)
}

// passOver takes the endpoints of a key in their order. If the first hangs and is not due for a
// trial, it moves those to the front that answer their calls.
//
// If calls time out everywhere, as long polls and calls with too short a deadline do, no endpoint is
// better than the owner, and the key stays.
func (h *silences) passOver(endpoints []selkie.Endpoint, now time.Time) {
	if len(endpoints) == 0 {
		return
	}
	owner := h.all[endpoints[0].Addr]
	if owner == nil || !owner.hangs || !now.Before(owner.until) {
		return
	}
	if !now.Before(owner.trialAt) {
		owner.trialAt = now.Add(longestPause) // The trial's timeout brings the next one forward.
		return
	}
	front := 0
	for i, e := range endpoints {
		if !h.isInDoubt(e.Addr, now) {
			copy(endpoints[front+1:], endpoints[front:i])
			endpoints[front] = e
			front++
		}
	}
}

func (h *silences) isInDoubt(at netip.AddrPort, now time.Time) bool {
	s := h.all[at]
	return s != nil && s.doubt > 0 && now.Before(s.until)
}
