package paths

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file looks for a third member that reaches the member, and remembers it (rule Q9).

type relays struct {
	via swim.ID // This member has reached the member lately, in either direction. It may be zero.
	// left is when the calls were last known to need a detour that they have left since, or 0.
	left swim.Instant
	// timeouts counts the detours that were given up since a large batch passed in its usual time.
	// Each doubles the time for the next one, which may merely be slow.
	timeouts int

	isSearching bool
	due         swim.Instant  // No full search begins before this time.
	pause       time.Duration // The latest one has had this much time.
}

// A Search asks some members whether they reach the member, besides those that the calls name.
type Search struct {
	Relays  int
	Timeout time.Duration
	// IsComparison asks for a question that is too large for a datagram. If that passes in time, our
	// own link is not what holds up the streams to the member.
	IsComparison bool
}

const (
	// fullSearch is how many members a full search asks.
	fullSearch = 5
	// maxSearchPause is the longest time between two searches on a short path.
	maxSearchPause = 4 * time.Second

	// A batch usually passes within detourTime and the time that its bytes take at detourRate.
	detourTime, detourRate = 2 * time.Second, 256 << 10
	maxDetourTimeouts      = 6
)

// Relay returns the third member of a detour, or zero.
func (p *Path) Relay() swim.ID { return p.relays.via }

// guessRelay asks only the likeliest relay, which is enough for most cuts. A full search may begin
// while it waits. One that the driver has yet to begin stays, because no other can until it ends.
func (p *Path) guessRelay() {
	if p.pending.Search == (Search{}) {
		p.pending.Search = Search{Relays: 1, Timeout: 8 * p.pause}
	}
}

// searchRelay begins a full search, unless there was one a moment ago. A search carries no calls, so
// a dead member causes little work for others.
func (p *Path) searchRelay(now swim.Instant) {
	r := &p.relays
	if r.isSearching || now < r.due {
		return
	}
	r.isSearching = true
	r.pause = max(min(r.pause*3/2, maxSearchPause), 8*p.pause)
	r.due = now.Add(r.pause)
	p.pending.Search = Search{Relays: fullSearch, Timeout: r.pause}
}

// NoteSearch notes the end of a search. via is the first member that has brought an answer, or zero.
func (p *Path) NoteSearch(s Search, via swim.ID, now swim.Instant) {
	if s.IsComparison {
		p.noteComparison(via, now)
		return
	}
	isGuess := s.Relays < fullSearch
	if !isGuess {
		p.relays.isSearching = false
	}
	hasOtherWay := p.state == Through || p.probing.moveDue != Never
	if via == (swim.ID{}) || (isGuess && hasOtherWay) {
		return
	}
	p.useRelay(via, now)
	if isGuess && p.probing.moveDue != Never {
		p.searchRelay(now) // A nearer relay can still replace this one before the calls move.
	}
}

// useRelay offers a detour to the calls that lack a direct way. Calls that have moved already keep
// their relay, because a change can stall large ones for seconds.
func (p *Path) useRelay(via swim.ID, now swim.Instant) {
	if p.state != Through {
		p.relays.via = via
	}
	p.relays.pause = 0
	p.relays.due = 0
	if p.probing.unanswered >= cutProbes && p.state != Through {
		p.propose(Through, now)
	}
	p.pending.HasMoved = p.pending.HasMoved || p.streams.areBlocked()
}

// NoteRelayed notes that something of the member has come through a third one. If that is a small
// call, ours take the detour without a search, unless the member has lately answered them directly.
func (p *Path) NoteRelayed(via swim.ID, isSmallCall bool, now swim.Instant) {
	p.relays.via = via
	if isSmallCall && now.Sub(max(p.heard, p.streams.heard)) >= MaxProbePause {
		p.state = Through
		p.tested = now
	}
}

// DetourTime returns how long a batch of some size usually takes on the detour, and after which
// time it is given up.
func (p *Path) DetourTime(size int) (usual, limit time.Duration) {
	usual = max(detourTime, 16*p.pause) + time.Duration(size)*time.Second/detourRate
	return usual, usual << p.relays.timeouts
}

// NotePromptDetour notes that a large batch has passed in its usual time.
func (p *Path) NotePromptDetour() { p.relays.timeouts = 0 }

// NoteBrokenDetour notes that the detour has lost something. hasTimedOut says that it may only be
// slow.
func (p *Path) NoteBrokenDetour(hasTimedOut bool) {
	if hasTimedOut {
		p.relays.timeouts = min(p.relays.timeouts+1, maxDetourTimeouts)
	}
	p.relays.via = swim.ID{}
	if p.state == Through {
		p.state = Probing
	}
}
