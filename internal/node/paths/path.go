// Package paths knows which ways lead to each member: datagrams up to some size, streams, or a
// detour through a third member. Packages delivery and rpc ask it for the way, and report replies
// and silence. docs/internals/requests.md has the rules.
//
// A [Path] is a plain value without a lock, a clock or a goroutine. It only decides: its driver
// calls [Path.Next] at [Path.Due], and carries out the [Step]. A [Table] shares the paths of a node.
package paths

import (
	"math"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A State says how small calls reach a member.
type State uint8

// The states.
const (
	// Direct means that datagrams are answered.
	Direct State = iota
	// Probing means that a reply is overdue. Calls keep to their way until a probe has been
	// answered on another (rule Q6).
	Probing
	// ByStream means that streams are answered, and datagrams are not (rule Q7).
	ByStream
	// Through means that only a third member reaches the member.
	Through
)

// A Way is how a call or a reply travels.
type Way uint8

// The ways.
const (
	Datagram Way = iota
	Stream       // A pipe is a stream too.
	Detour
)

// Never is the result of [Path.Due] while only an input can cause a step.
const Never = swim.Instant(math.MaxInt64)

// A Path is what a node knows about the ways to one process.
type Path struct {
	member swim.ID
	// hasSecondWay says that streams do not share the fate of datagrams, as they do without UDP.
	hasSecondWay bool
	pause        time.Duration // A reply is overdue after this time.
	memory       time.Duration // What no probe has confirmed counts for this long.

	state State
	usual State // A silence ends in this state, which is Direct or ByStream.

	heard          swim.Instant // A reply last showed at this time that the usual way works.
	tested         swim.Instant // A way that is avoided was last tried at this time.
	congestedUntil swim.Instant // Until then, a full link can explain a silence.

	probing probing
	sizes   sizes
	streams streams
	relays  relays
	pending Step // The driver has yet to carry this out.
}

// A Step is what a path asks of its driver. The zero value asks nothing.
type Step struct {
	// PaddedProbe is the size of a probe that tests large datagrams, or 0. It precedes Probe.
	PaddedProbe int
	// Probe asks for a small datagram that the member answers at once.
	Probe bool
	// StreamProbe asks for a probe over a stream, whose end is for [Path.NoteStreamProbe].
	StreamProbe bool
	// Search asks for a relay, unless it is zero. Its end is for [Path.NoteSearch].
	Search Search
	// Comparison is like Search, and runs beside it.
	Comparison Search
	// Pipe asks for a lasting stream, because small calls are about to need one.
	Pipe bool
	// HasMoved says that the open calls should be sent again, because their way has changed.
	HasMoved bool
}

// firstPause is the pause of a path whose driver has set none yet.
const firstPause = MaxProbePause / 4

// New returns the path to a process of which nothing is known yet.
func New(member swim.ID, hasSecondWay bool, memory time.Duration) Path {
	return Path{
		member: member, hasSecondWay: hasSecondWay, pause: firstPause, memory: memory,
		probing: probing{due: Never, moveDue: Never}, sizes: sizes{due: Never},
	}
}

// Reset forgets everything, because the process is gone or another has taken its address.
func (p *Path) Reset(member swim.ID) { *p = New(member, p.hasSecondWay, p.memory) }

// State returns the state.
func (p *Path) State() State { return p.state }

// Way returns the way for a call or a reply. fits says that it is within [Path.Room].
func (p *Path) Way(fits bool) Way {
	switch {
	case p.state == Through:
		return Detour
	case fits && p.usual == Direct:
		return Datagram
	case !fits && p.streams.areBlocked() && p.relays.via != swim.ID{}:
		return Detour
	}
	return Stream
}

// LacksDatagrams reports whether only streams were answered when the member last replied directly.
func (p *Path) LacksDatagrams() bool { return p.usual == ByStream }

// Pause returns the time after which a reply is overdue.
func (p *Path) Pause() time.Duration { return p.pause }

// SetPause sets that time.
func (p *Path) SetPause(pause time.Duration) { p.pause = pause }

// NoteCall notes that a call begins. A path tests the ways that it avoids only while it has calls.
func (p *Path) NoteCall(now swim.Instant) {
	if p.state != Direct {
		p.probing.due = min(p.probing.due, p.probing.sent.Add(p.probePause()))
	}
	if p.streams.areBlocked() {
		p.probeStream(now)
	}
}

// NoteDatagram notes the reply to a datagram of some size.
func (p *Path) NoteDatagram(size int, now swim.Instant) {
	p.usual = Direct
	p.endSilence(now)
	if p.sizes.suspect != 0 {
		p.notePassed(size, now)
	}
}

// NoteStream notes a reply in a stream or a pipe.
func (p *Path) NoteStream(now swim.Instant) {
	p.noteStreamsWork(now)
	// Only such a reply ends the pause between comparisons. Some probes pass on a full link too.
	p.streams.comparisonDue = 0
	p.streams.comparisonPause = 0
	switch {
	case !p.isTestingDatagrams(now):
		p.endSilence(now)
	case p.probing.unanswered > 1: // The first probe has had its time.
		p.propose(ByStream, now)
	}
}

// isTestingDatagrams reports whether only the reply to a datagram can end the present silence.
func (p *Path) isTestingDatagrams(now swim.Instant) bool {
	return p.state != p.usual && p.usual == Direct && p.hasSecondWay && !p.isCongested(now)
}

func (p *Path) endSilence(now swim.Instant) {
	if p.state == Through {
		p.relays.left = p.tested // A detour that has merely expired leaves no spare relay.
	}
	p.heard = now
	p.state = p.usual
	p.probing.unanswered = 0
	p.probing.moveDue = Never
	p.relays.pause = 0
}

// CongestionTime is for how long a late reply shows that the link is full.
const CongestionTime = 3 * time.Second

func (p *Path) isCongested(now swim.Instant) bool { return now < p.congestedUntil }

// Due returns when to call [Path.Next].
func (p *Path) Due() swim.Instant {
	if p.pending != (Step{}) {
		return 0
	}
	return min(p.probing.due, p.probing.moveDue, p.sizes.due)
}

// Next returns what is to be done now. A path that is not in use sends no probes.
func (p *Path) Next(now swim.Instant, isInUse bool) Step {
	if now >= p.probing.moveDue {
		p.move(now)
	}
	if now >= p.probing.due {
		p.probing.due = Never
		if isInUse {
			p.probe(now)
		}
	}
	if now >= p.sizes.due {
		p.sizes.due = Never
		if isInUse {
			p.probeSize(now)
		}
	}
	step := p.pending
	p.pending = Step{}
	return step
}
