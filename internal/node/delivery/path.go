package delivery

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// path is the part of a line that knows which ways to the member work. While replies are missing it
// sends probes, which are polls for a call that does not exist. Calls take another way only after a
// probe has been answered on it (rule Q6).
type path struct {
	pause time.Duration // A reply is overdue after this time.

	heard        swim.Instant // The latest reply that came directly arrived at this time.
	isMissing    bool         // A reply was overdue, and none has come directly since.
	silentProbes int          // This many probes have been sent since then.
	lastProbe    uint64       // This is the number of the latest probe.
	probed       swim.Instant // It was sent at this time.

	// A probe was answered on the way candidate, and no direct reply has come since. Calls move
	// there at moveDue, which is 0 otherwise.
	candidate way
	moveDue   swim.Instant

	streamProbing
	pipes
	detours
}

const (
	// After streamProbes probes without a reply, a stream is tried too.
	streamProbes = 1
	// After cutProbes, one other member is asked whether it reaches the member.
	cutProbes = 4
	// After searchProbes, several are asked. By then the silence is longer than the protocol's round
	// trip, so a path that has only become slow has answered.
	searchProbes = 7
	// After hopelessProbes, the streams that are under way are given up in favour of the detour.
	hopelessProbes = 8
	// Without UDP, the member must also have been silent for hopelessSilence.
	hopelessSilence = 3 * time.Second
	// maxProbePause is the longest time between two probes on a short path.
	maxProbePause = time.Second
)

// fits reports whether the next copy of a call fits into a datagram.
func (l *line) fits(c *call) bool {
	return numberSize+len(l.introduction)+c.size() <= l.datagrams.room
}

// routeFor returns the route for the next copy of a call, or nil for a stream.
func (l *line) routeFor(c *call) *route {
	fits := l.fits(c) && c.stage != fetching
	switch {
	case l.detour != nil && c.size() <= l.detour.room && (l.isCut || !fits && l.lacksStreams):
		return l.detour
	case c.stage == fetching:
		return nil
	case c.stage == polling && c.route == l.pipe && l.pipe != nil: // The answer may be in its queue.
		return l.pipe
	case l.pipe != nil && c.size() <= l.pipe.room && l.prefersPipe(fits):
		return l.pipe
	case fits && !l.lacksDatagrams:
		return &l.datagrams
	}
	return nil
}

// smallRoute returns the route for a small frame that cannot wait for a stream.
func (l *line) smallRoute() *route {
	switch {
	case l.isCut:
		return l.detour
	case l.pipe != nil && l.prefersPipe(true):
		return l.pipe
	}
	return &l.datagrams
}

// noteCall prepares the path for a new call.
func (l *line) noteCall(now swim.Instant) {
	if l.countCall(now) || l.pipe == nil {
		l.pause = l.client.RoundTrips().RetryAfter(l.peer)
	}
	if l.isMissing || l.lacksDatagrams {
		l.schedule(&l.probeDue, l.probed.Add(l.probePause()))
	}
	if l.lacksStreams {
		l.probeStream(now)
	}
}

// noteMiss starts the probes if a call lacks its reply, and the member has been silent.
func (l *line) noteMiss(c *call) {
	if !c.expectsReply || l.isSelf() {
		return
	}
	now := l.env.Clock()
	if c.route == l.pipe && l.pipe != nil {
		l.checkLateness(c, now)
	}
	if c.route == nil || c.route.way != byDetour {
		l.isMissing = true
		// The first probe waits, because the repeat of the call may get its reply.
		l.schedule(&l.probeDue, max(now, l.heard, l.probed).Add(l.pause))
	}
}

// noteWorks notes that a reply has come.
func (l *line) noteWorks(by *arrival) {
	way := by.route.way
	if way == byDetour {
		return
	}
	l.heard = by.now
	l.isMissing = false
	l.silentProbes = 0
	l.moveDue = 0
	l.isCut = false
	l.searchPause = 0
	if way == byDatagram {
		l.lacksDatagrams = false
	} else {
		l.noteStreamsWork()
		l.streamHeard = by.now
	}
}

// probePause returns the time between two probes, which grows while they get no reply.
func (l *line) probePause() time.Duration {
	if l.isCut && l.silentProbes > hopelessProbes || !l.isMissing {
		return max(l.pause, maxProbePause/4)
	}
	return max(l.pause, min(l.pause*time.Duration(l.silentProbes)/4, maxProbePause))
}

// probe tests the ways that have been silent, as long as there are calls.
func (l *line) probe(now swim.Instant) {
	l.checkPipe(now)
	l.move(now)
	isInUse := len(l.calls) > 0 || now.Sub(l.used) < maxProbePause
	if !isInUse || !l.isMissing && !l.lacksDatagrams {
		return
	}
	due := l.probed.Add(l.probePause())
	if l.isMissing {
		due = max(due, l.heard.Add(l.pause))
	}
	if now < due {
		l.schedule(&l.probeDue, due)
		return
	}
	l.sendProbe(now)
	if l.isMissing {
		l.silentProbes++
	}
	if l.silentProbes >= streamProbes && l.client.HasSecondWay() {
		l.probeStream(now)
	}
	switch {
	case l.isCut || l.moveDue != 0:
	case l.silentProbes == cutProbes:
		l.guessDetour()
	case l.silentProbes >= searchProbes:
		l.searchDetour(now)
	}
	l.schedule(&l.probeDue, now.Add(l.probePause()))
}

// propose notes that a probe was answered on another way. The calls wait for one more pause, because
// a member that was only paused answers on all ways at about the same time.
func (l *line) propose(w way) {
	if l.moveDue == 0 {
		l.moveDue = l.env.Clock().Add(l.pause)
		l.candidate = w
		l.schedule(&l.probeDue, l.moveDue)
	}
	l.candidate = min(l.candidate, w) // A stream is better than a detour.
}

// move moves the calls to the way that was proposed, if that is due.
func (l *line) move(now swim.Instant) {
	if l.moveDue == 0 {
		return
	}
	if now < l.moveDue {
		l.schedule(&l.probeDue, l.moveDue)
		return
	}
	l.moveDue = 0
	switch {
	case l.candidate == byStream:
		l.noteWorks(&arrival{route: &streams, now: now})
		l.lacksDatagrams = true
		l.dialPipe(now)
	case l.detour != nil:
		l.isCut = true
		l.dropRoute(l.pipe)
	}
	l.repeatAll()
}

func (l *line) sendProbe(now swim.Instant) {
	l.lastProbe++
	l.probed = now
	l.enqueue(&l.datagrams, step{kind: link.KindAgain, number: l.lastProbe})
}

// takeProbeReply reports whether a reply without a call answers a recent probe, and notes it if so.
func (l *line) takeProbeReply(number uint64, by *arrival) bool {
	const recent = 64
	if l.lastProbe-number >= recent {
		return false
	}
	if number == l.lastProbe && by.route.way == byDatagram {
		l.client.RoundTrips().Note(l.peer, by.now.Sub(l.probed), 1)
		l.client.Repeats().Answered(l.peer, by.now.Sub(l.probed), false)
		l.noteOvertaking(by.now)
	}
	l.noteWorks(by)
	return true
}

// forgetPath forgets what is known about the ways to a member that is gone.
func (l *line) forgetPath() {
	l.dropRoute(l.pipe)
	l.dropRoute(l.detour)
	l.isMissing = false
	l.silentProbes = 0
	l.moveDue = 0
	l.lacksDatagrams = false
	l.noteStreamsWork()
	l.probeDue = loop.Never
}
