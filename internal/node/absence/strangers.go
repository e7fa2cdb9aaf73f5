package absence

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// Both clocks of a virtual machine may stand still while it is suspended. It then learns of its
// absence only from the members that have declared it down or forgotten it (rule A6).
//
//	notice  number u64 | 0
//	pong    number u64 | flags u8

// The flags of the answer to a notice.
const (
	flagDoubts  = 1 << iota // The receiver of the notice may have been away, and doubts its members.
	flagUnknown             // The receiver also does not know the sender. This flag comes only with flagDoubts.
)

// A stranger is a process that has run for a while, and that we have not had as a member for a long
// time.
type stranger struct {
	met    swim.Instant
	isTold bool        // The stranger has answered the notice, or the notice has timed out.
	held   link.Packet // Its latest announce, or else its latest packet, waits here until isTold is set.
}

const (
	// joinedPeriods is for how many periods a node has to have the member list until it notices
	// strangers.
	joinedPeriods = 10
	// maxStrangers bounds Checker.strangers. Further strangers are admitted without a notice.
	maxStrangers = 16
	noticeTries  = 3
)

// hasHadList reports whether the node has had the member list and an active peer for at least the
// given number of periods.
func (c *Checker) hasHadList(periods time.Duration) bool {
	return c.cfg.HasList() && c.core.NumActive() > 0 && c.loop.Clock().Sub(c.companySince) >= periods*c.period
}

// isSettled reports whether all members should know the node by now, even in a mass join.
func (c *Checker) isSettled() bool { return c.hasHadList(suspensionPeriods) }

// admitStranger sends a notice to the sender of a packet if that is a stranger. It reports false if
// the packet has to wait for the answer.
func (c *Checker) admitStranger(p link.Packet) bool {
	m, isKnown := c.core.Member(p.From.Addr())
	if isKnown && (m.State != swim.Down || m.ID != p.From || !c.hasMissedItsVerdict(p)) {
		return true
	}
	self := c.core.Self()
	isForUs := p.To == self.ID || (p.To.Addr() == self.ID.Addr() && p.Is(swim.MessageAnnounce))
	if !isForUs || p.From.Addr() == self.ID.Addr() || !self.Active() || !c.hasHadList(joinedPeriods) || c.isYoung(p.From) {
		return true
	}
	s := c.strangerFor(p.From)
	if s == nil || s.isTold || isKnown { // The core refuses a member that is down anyway.
		return true
	}
	if !s.held.Is(swim.MessageAnnounce) || p.Is(swim.MessageAnnounce) {
		s.held = link.ReadPacket(bytes.Clone(p.Data))
	}
	return false
}

// NoteDeclaredDown notes that the other members had declared this node down.
func (c *Checker) NoteDeclaredDown() { c.rejoinedAt = c.loop.Clock() }

// hasMissedItsVerdict reports whether the sender of a packet still acts as a member, although it
// has long been down.
func (c *Checker) hasMissedItsVerdict(p link.Packet) bool {
	if c.rejoinedAt != 0 && c.loop.Clock().Sub(c.rejoinedAt) < suspensionPeriods*c.period {
		return false // This node was cut off, so it was wrong to declare other members down.
	}
	if !p.Is(swim.MessagePing) && !p.Is(swim.MessagePingReq) && !p.Is(swim.MessageFeed) {
		return false
	}
	since, isListed := c.cfg.Since(p.From.Addr())
	return !isListed || time.Since(since) > suspensionPeriods*c.period
}

// isYoung reports whether a process has just started, judging by the timestamp in its identity.
// This only saves a round trip, because a new process would answer that it has joined too recently
// to have been away.
func (c *Checker) isYoung(id swim.ID) bool {
	return c.cfg.Now().Sub(time.UnixMilli(int64(min(id.Generation(), math.MaxInt64)))).Abs() < joinedPeriods*c.period
}

// strangerFor returns the entry of a stranger, and sends it the notice if the entry is new. It is
// nil if there is no room.
func (c *Checker) strangerFor(id swim.ID) *stranger {
	now := c.loop.Clock()
	maps.DeleteFunc(c.strangers, func(_ swim.ID, s *stranger) bool { return s.isTold && now.Sub(s.met) > joinedPeriods*c.period })
	if s := c.strangers[id]; s != nil || len(c.strangers) == maxStrangers {
		return s
	}
	s := &stranger{met: now}
	c.strangers[id] = s
	c.loop.Go(func() { c.tell(id, s) })
	return s
}

// tell sends the notice to a stranger, on a goroutine of its own, and then decides about the packet
// that has waited.
func (c *Checker) tell(to swim.ID, s *stranger) {
	client := c.cfg.Client
	reply, err := client.Repeat(c.loop.Context(), to, peer.Evenly(noticeTries, 2*c.roundTrip), func(number uint64) error {
		client.Send(link.KindAway, to, append(binary.BigEndian.AppendUint64(nil, number), 0))
		return nil
	})
	var flags byte
	if err == nil && len(reply.Body) > 0 {
		flags = reply.Body[0]
	}
	var held link.Packet
	c.loop.DoIfOpen(func() {
		held = s.held
		s.held = link.Packet{}
		s.isTold = true
		if flags&flagUnknown != 0 && c.isSettled() { // Either of us may have been away.
			c.beginUnlessRecent(to)
		}
		if held.Data != nil && (flags&flagDoubts == 0 || held.Is(swim.MessageAnnounce)) { // Other packets may have old records.
			c.loop.Receive(held)
		}
	})
	if flags&flagDoubts != 0 && held.Is(swim.MessageFeed) {
		c.sleep(c.loop.Context(), c.period/2) // Rule 9.4 allows no further feed within half a period.
		c.loop.DoIfOpen(func() { c.loop.LogDropped(c.core.Announce(to, c.loop.Outbox())) })
	}
}

// HandleNotice handles a notice that the sender has not listed this node for a long time. The
// notice starts no inquiry if this node also lists the sender as down, as after a partition.
func (c *Checker) HandleNotice(m link.Message) error {
	if len(m.Body) < 8+1 || m.To.Addr() != c.core.Self().ID.Addr() {
		return link.ErrMessage
	}
	var flags byte
	if c.isSettled() && !loop.IsDown(c.core, m.From) {
		flags = flagDoubts
		if !c.loop.IsKnown(m.From.Addr()) {
			flags |= flagUnknown
		}
		c.beginUnlessRecent(m.From)
	}
	c.cfg.Client.Send(link.KindPong, m.From, append(bytes.Clone(m.Body[:8]), flags))
	return nil
}

func (c *Checker) beginUnlessRecent(because swim.ID) {
	if c.returnedAt != 0 && c.loop.Clock().Sub(c.returnedAt) < joinedPeriods*c.period {
		return
	}
	c.loop.Log().Info("checking the members, because one has not known us for a long time", "member", because.Addr())
	c.begin()
}
