package paths

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file probes a member that is silent, and moves the calls to a way that answers (rule Q6).

type probing struct {
	began      swim.Instant // The present silence was noticed at this time.
	unanswered int          // This many probes have been sent since.
	sent, due  swim.Instant // These are the times of the latest probe and of the next.

	// A probe was answered on the way of the state proposal, and the path moves there at moveDue.
	proposal State
	moveDue  swim.Instant
}

const (
	// After cutProbes, one other member is asked whether it reaches the member.
	cutProbes = 4
	// After searchProbes, several are asked. By then the silence is longer than the protocol's round
	// trip, so a path that has only become slow has answered.
	searchProbes = 7
	// After hopelessProbes, the streams that are under way are given up in favour of the detour.
	hopelessProbes = 8
	// MaxProbePause is the longest time between two probes on a short path.
	MaxProbePause = time.Second
)

// NoteSilence notes that a reply on a direct way is overdue.
func (p *Path) NoteSilence(now swim.Instant) {
	if p.state == p.usual {
		p.state = Probing
		p.probing.began = now
	}
	// The first probe waits, because the repeat of the call may get its reply.
	p.probing.due = min(p.probing.due, max(now, p.probing.sent).Add(p.pause))
}

// NoteProbeReply notes the reply to a probe in a small datagram. isLate says that a queue has
// delayed it.
func (p *Path) NoteProbeReply(isLate bool, now swim.Instant) {
	if isLate {
		p.congestedUntil = now.Add(CongestionTime)
	}
	p.NoteDatagram(0, now)
	p.noteSmallProbePassed(now)
}

// IsSilent reports whether a probe has gone unanswered since the latest direct reply.
func (p *Path) IsSilent() bool { return p.probing.unanswered > 0 }

// probePause returns the time between two probes, which grows while they get no reply.
func (p *Path) probePause() time.Duration {
	isSettled := p.state == ByStream || (p.state == Through && p.probing.unanswered > hopelessProbes)
	if isSettled {
		return max(p.pause, MaxProbePause/4)
	}
	return max(p.pause, min(p.pause*time.Duration(p.probing.unanswered)/4, MaxProbePause))
}

// probe tests the ways that have been silent.
func (p *Path) probe(now swim.Instant) {
	if p.state == Direct {
		return
	}
	due := p.probing.sent.Add(p.probePause())
	if p.state != ByStream {
		due = max(due, p.heard.Add(p.pause))
	}
	if now < due {
		p.probing.due = due
		return
	}
	p.pending.Probe = true
	p.probing.sent = now
	p.tested = now
	if p.state != ByStream {
		p.probing.unanswered++
		p.tryOtherWays(now)
	}
	p.probing.due = now.Add(p.probePause())
}

func (p *Path) tryOtherWays(now swim.Instant) {
	doStreamsAnswer := p.streams.heard > p.probing.began && p.probing.unanswered <= 2
	if p.hasSecondWay && !doStreamsAnswer && !p.isCongested(now) {
		p.probeStream(now)
	}
	switch {
	case p.state == Through || p.probing.moveDue != Never:
	case p.probing.unanswered == cutProbes:
		p.guessRelay()
	case p.probing.unanswered >= searchProbes:
		p.searchRelay(now)
	}
}

// propose notes that another way has answered. The calls wait for one more pause, because a member
// that was only paused answers on all ways at about the same time.
func (p *Path) propose(next State, now swim.Instant) {
	if p.probing.moveDue == Never {
		p.probing.moveDue = now.Add(p.pause)
		p.probing.proposal = next
	}
	if next == ByStream { // A stream is better than a detour.
		p.probing.proposal = next
		p.pending.Pipe = true
	}
}

// move takes the state that was proposed.
func (p *Path) move(now swim.Instant) {
	p.probing.moveDue = Never
	switch {
	case p.probing.proposal == ByStream:
		p.usual = ByStream
		p.endSilence(now)
	case p.relays.via != swim.ID{}:
		p.state = Through
	}
	p.pending.HasMoved = true
}
