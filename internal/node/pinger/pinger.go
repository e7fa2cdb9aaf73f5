package pinger

import (
	"encoding/binary"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A Config configures a pinger. The loop calls all its functions.
type Config struct {
	Loop      *loop.Loop // The loop must already have its core.
	Client    *peer.Client
	Features  *peer.Features
	Directory Directory
	// HasServices reports whether any member offers a service.
	HasServices func() bool
	// AreConnectionsScarce reports whether the node connects to only a few of the members.
	AreConnectionsScarce func() bool
	// Changed is called when the result of [Pinger.Evidence] may have changed.
	Changed func()
}

// A Pinger feeds a [Table] with the node's signs of unreachable members and with the replies to its
// pings.
type Pinger struct {
	cfg   Config
	table *Table
	limit *waitLimit
}

// New returns a pinger that has no evidence yet.
func New(cfg Config) *Pinger {
	protocol := cfg.Loop.Core().Config()
	limit := &waitLimit{period: protocol.Period, roundTrip: protocol.RoundTrip}
	n := &network{cfg: cfg, limit: limit}
	table := NewTable(cfg.Directory, n, protocol.Period, cfg.Changed)
	n.answered = table.Answered
	return &Pinger{cfg: cfg, table: table, limit: limit}
}

// hint schedules a ping to a member, unless nobody could use the result (rule P9).
func (p *Pinger) hint(id swim.ID) {
	if p.cfg.Loop.Wire().Foreign() || id.Addr() == p.cfg.Loop.Core().Self().ID.Addr() {
		return
	}
	if p.table.Has(id.Addr()) || p.cfg.HasServices() {
		p.table.Hint(id.Addr(), p.cfg.Loop.Clock())
	}
}

// NoteLateProbe handles an outgoing probe that was not answered in time (rule P1).
func (p *Pinger) NoteLateProbe(target swim.ID) { p.hint(target) }

// NoteChange handles a membership notification from the protocol core (rule P1).
func (p *Pinger) NoteChange(note swim.Notification[swim.ID]) {
	id := note.Member.ID
	switch note.Kind {
	case swim.NotifySuspect:
		p.table.SetReachedByOthers(id.Addr(), false)
		if !p.cfg.AreConnectionsScarce() || p.table.Has(id.Addr()) { // Otherwise every member would connect to each suspect.
			p.hint(id)
		}
	case swim.NotifyDown:
		p.hint(id)
	case swim.NotifyUp, swim.NotifyRename, swim.NotifyRefuted:
		if p.table.Has(id.Addr()) {
			p.hint(id)
			p.table.SetReachedByOthers(id.Addr(), true)
		}
	case swim.NotifyGone:
		p.table.MembersChanged(p.cfg.Loop.Clock())
	}
}

// NotePacket takes a packet that the core has accepted (rule P1). A request to relay a probe shows
// that its sender has not reached the target. A relayed packet shows that the direct path from or
// to its origin has failed, although the relay reaches both ends.
func (p *Pinger) NotePacket(packet link.Packet) {
	wasRelayed := packet.Is(swim.MessageIndirectPing) || packet.Is(swim.MessageForwardedAck)
	if !wasRelayed && !packet.Is(swim.MessagePingReq) {
		return
	}
	var parsed swim.Packet[swim.ID]
	err := p.cfg.Loop.Wire().Codec().Parse(packet.Data, &parsed)
	about := parsed.Header.About
	if err != nil || !p.cfg.Loop.IsActive(about) {
		return
	}
	p.hint(about)
	if wasRelayed {
		p.table.SetReachedByOthers(about.Addr(), true)
	}
}

// NotePing handles the bytes after the header of an incoming ping, which may name a member the
// sender cannot reach (rule P1).
func (p *Pinger) NotePing(rest []byte) {
	_, size := binary.Uvarint(rest) // The features come first.
	silent, _, ok := link.ReadID(rest[max(size, 0):])
	if ok && p.cfg.Loop.IsActive(silent) && !p.table.Knows(silent.Addr(), p.cfg.Loop.Clock()) {
		p.hint(silent)
	}
}

// HandlePong handles the reply to any ping that the node sent. The table's pings use their send
// time as the request number.
func (p *Pinger) HandlePong(m link.Message) {
	if len(m.Body) < 8 {
		return
	}
	sent := swim.Instant(binary.BigEndian.Uint64(m.Body))
	now := p.cfg.Loop.Clock()
	if !p.table.Answered(m.From.Addr(), sent, now, false) {
		return
	}
	p.limit.noteAnswer(sent, now)
	// A late answer may come from a process that was paused, so it changes only how long that
	// member is waited for.
	trips := p.cfg.Client.RoundTrips()
	if took := now.Sub(sent); took <= trips.RetryAfter(m.From) {
		trips.Note(m.From, took, 1)
	} else {
		trips.NoteBound(m.From, took, 2)
	}
}

// Due returns when to call Run.
func (p *Pinger) Due() swim.Instant {
	if p.table.Due() == loop.Never || !p.cfg.Loop.Core().Self().State.Active() {
		return loop.Never
	}
	return p.table.Due()
}

// Run sends the pings that are due. A node that has left sends none, and keeps its evidence
// (rule P9).
func (p *Pinger) Run() {
	if p.Due() != loop.Never {
		p.table.Run(p.cfg.Loop.Clock())
	}
}

// Evidence returns the findings about the current member list. The result is the same pointer until
// they change.
func (p *Pinger) Evidence() *catalog.Evidence { return p.table.Evidence() }

// Check verifies the invariants of the pinger.
func (p *Pinger) Check() error { return p.table.Check() }
