package delivery

import (
	"math"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

// This file is the driver of a line's [paths.Path]. It turns the path's ways into routes, sends its
// probes, and tells it of replies. A probe is a poll for a call that does not exist.

// probes numbers the probes of a line.
type probes struct {
	last uint64 // This is the number of the latest small probe.
	// It was sent at the time sent, and the one before it at sentBefore.
	sent, sentBefore swim.Instant
	// The number of a padded probe is the sum of paddedBase and its size.
	paddedBase uint64
}

// room returns how many bytes a frame may have on a route.
func (l *line) room(r *route) int {
	if r == &l.datagrams {
		return l.path.Room(r.room)
	}
	return r.room
}

// datagramSize returns how many bytes the next copy of a call takes in a datagram.
func (l *line) datagramSize(c *call) int { return numberSize + len(l.introduction) + c.size() }

// fits reports whether the next copy of a call fits into a datagram.
func (l *line) fits(c *call) bool { return l.datagramSize(c) <= l.room(&l.datagrams) }

// routeFor returns the route for the next copy of a call, or nil for a stream.
func (l *line) routeFor(c *call) *route {
	fits := l.fits(c) && c.stage != fetching
	way := l.path.Way(fits)
	switch pipe := l.pipes.route; {
	case way == paths.Detour && c.size() <= detourRoom, l.isAnswerOnDetour(c):
		return l.openDetour()
	case c.stage == fetching:
		return nil
	case pipe != nil && c.stage == polling && c.route == pipe: // The answer may be in its queue.
		return pipe
	case pipe != nil && c.size() <= pipe.room && l.prefersPipe(fits):
		return pipe
	case way == paths.Datagram:
		return &l.datagrams
	}
	return nil
}

// isAnswerOnDetour reports whether a call has asked for its large answer on a detour that still
// works. Asking on a direct way too would have the answer sent twice.
func (l *line) isAnswerOnDetour(c *call) bool {
	isOnDetour := c.route != nil && c.route == l.detour && l.path.Relay() != swim.ID{}
	return c.stage == fetching && isOnDetour && l.cfg.MaxMessage < detourRoom
}

// smallRoute returns the route for a small frame that cannot wait for a stream.
func (l *line) smallRoute() *route {
	switch {
	case l.path.State() == paths.Through:
		return l.openDetour()
	case l.pipes.route != nil && l.prefersPipe(true):
		return l.pipes.route
	}
	return &l.datagrams
}

// noteMiss tells the path if a call lacks its reply.
func (l *line) noteMiss(c *call) {
	if !c.expectsReply || l.isSelf() || (c.route != nil && c.route.way == byDetour) {
		return
	}
	now := l.env.Clock()
	if l.uplink.explains(c, now) {
		return
	}
	l.path.NoteSilence(now)
	switch {
	case c.route == &l.datagrams:
		l.path.NoteLoss(l.datagramSize(c), now)
	case c.route != nil && c.route == l.pipes.route:
		l.checkLateness(c, now)
	}
}

// followPath carries out what the path asks for.
func (l *line) followPath(now swim.Instant) {
	isInUse := len(l.calls) > 0 || now.Sub(l.used) < paths.MaxProbePause
	next := l.path.Next(now, isInUse)
	if size := next.PaddedProbe; size > 0 {
		l.enqueue(&l.datagrams, step{kind: link.KindAgain, number: l.probes.paddedBase + uint64(size), size: size})
	}
	if next.Probe {
		l.sendProbe(now)
	}
	if next.StreamProbe {
		l.probeStream()
	}
	if next.Search != (paths.Search{}) {
		l.search(next.Search)
	}
	if next.Comparison != (paths.Search{}) {
		l.search(next.Comparison)
	}
	if next.Pipe {
		l.dialPipe(now, false)
	}
	if next.HasMoved {
		l.move()
	}
}

// move sends everything again that may have been lost on the former way.
func (l *line) move() {
	if l.path.State() == paths.Through {
		l.dropRoute(l.pipes.route)
	}
	l.repeatAll()
	l.repeatReceipts()
	for _, r := range l.served {
		if r.answer != nil && r.route == &l.datagrams && outcomeSize+len(*r.answer) > l.room(r.route) {
			l.reply(r, r.route) // This tells the caller to fetch the answer.
		}
	}
}

func (l *line) sendProbe(now swim.Instant) {
	l.probes.last++
	l.probes.sentBefore = l.probes.sent
	l.probes.sent = now
	l.enqueue(&l.datagrams, step{kind: link.KindAgain, number: l.probes.last})
}

// takeProbeReply reports whether a reply without a call answers a recent probe, and notes it if so.
func (l *line) takeProbeReply(number uint64, by *arrival) bool {
	const recent = 64
	size := number - l.probes.paddedBase
	switch {
	case by.route != &l.datagrams:
		return false
	case size <= math.MaxUint16:
		l.path.NoteDatagram(int(size), by.now)
	case number == l.probes.last:
		took, trips := by.now.Sub(l.probes.sent), l.client.RoundTrips()
		l.noteProbeReply(trips.IsLate(l.peer, took), by.now)
		trips.Note(l.peer, took, 1)
		l.client.Repeats().Answered(l.peer, took, false)
		l.noteOvertaking(by.now)
	case l.probes.last-number < recent:
		isLate := number != l.probes.last-1 || l.client.RoundTrips().IsLate(l.peer, by.now.Sub(l.probes.sentBefore))
		l.noteProbeReply(isLate, by.now)
	default:
		return false
	}
	l.receipts.confirm()
	return true
}

func (l *line) noteProbeReply(isLate bool, now swim.Instant) {
	if isLate {
		l.noteLateReply(now)
	}
	l.path.NoteProbeReply(isLate, now)
}

// probeStream sends a probe over a stream in the background.
//
// TODO: The probe is small, so it passes a path that drops only large segments, and large calls
// take no detour there. A padded one would add to the load of a full link.
func (l *line) probeStream() {
	to := l.peer
	timeout := max(2*l.client.RoundTrip(), 2*l.client.RoundTrips().StreamTime(to))
	l.askAside(frame{kind: link.KindAgain, number: l.probes.last}, timeout, func(err error) {
		if l.peer == to {
			l.path.NoteStreamProbe(err == nil, l.env.Clock())
		}
	})
}

// forgetWays forgets what is known about the ways to a process that is gone. next is the process
// at its address.
func (l *line) forgetWays(next swim.ID) {
	l.dropRoute(l.pipes.route)
	l.dropRoute(l.detour)
	l.pipes = pipes{bulk: l.pipes.bulk}
	l.path.Reset(next)
}
