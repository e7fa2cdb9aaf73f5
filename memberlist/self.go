package memberlist

import (
	"bytes"
	"math"
	"slices"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// self is the local member. The core puts its own record into each header, but this
// wire has no header. So our alive message is added to the next packets after each
// change.
type self struct {
	peer
	local   *localNode    // stands in for the node of the peer wherever the program gets one
	among   int           // how many members there were when we last announced ourselves
	pending int           // how many more packets carry it
	told    chan struct{} // closed after the last of them; nil if there is none
	left    chan struct{} // closed when others know that we left
}

// redescribe brings the node and the alive message up to date after a field has changed.
func (s *self) redescribe() {
	s.node = nil
	s.describe(&s.Member)
}

// noteSent counts a packet with our alive message.
func (s *self) noteSent() {
	if s.pending = max(s.pending-1, 0); s.pending == 0 {
		s.release()
	}
}

// release ends the wait for our alive message.
func (s *self) release() {
	if s.told != nil {
		close(s.told)
		s.told = nil
	}
}

// begin reports our own join. A member that its own AliveDelegate refused has left from the start.
func (b *bridge) begin() {
	if b.self.isActive() {
		b.host.notify(NodeJoin, b.self.node)
		return
	}
	b.core.Leave(b.out)
	b.flush()
}

// announce gossips our alive message.
func (b *bridge) announce() {
	if !b.self.isActive() {
		return
	}
	b.self.among = b.core.NumActive() + 1
	b.self.pending = b.ownTransmissions()
	if b.self.told == nil && b.core.NumActive() > 0 {
		b.self.told = make(chan struct{})
	}
	b.core.SetMetadata(b.core.Self().Metadata+1, b.out) // the core gossips because its header is new
	b.flush()
}

// ownTransmissions returns how many packets carry a new alive message of ours.
func (b *bridge) ownTransmissions() int {
	return clamp(transmissions(b.config.RetransmitMult, b.core.NumActive()+1), 1, swim.MaxTransmissions)
}

func (b *bridge) hasJustJoined() bool {
	return b.self.began != 0 && b.out.Now().Sub(b.self.began) <= newMemberTime
}

// noteGrowth handles that others join just after us. The gossip about some of them may have ended before we were
// known, and so may that about us before they were. We announce ourselves again when the cluster has doubled.
func (b *bridge) noteGrowth() {
	hasDoubled := b.core.NumActive()+1 >= 2*b.self.among
	if hasDoubled && b.hasJustJoined() {
		b.announce()
	}
	if hasDoubled || !b.hasCaughtUp {
		b.catchUpSoon()
	}
}

// isIntroduced reports whether we have joined before, and the list of another member describes us as we are.
func (b *bridge) isIntroduced(list []mlwire.Member) bool {
	return b.core.NumActive() > 0 && slices.ContainsFunc(list, func(m mlwire.Member) bool {
		return m.Name == b.self.Name && NodeStateType(m.State) == StateAlive && m.Incarnation == b.self.Incarnation && b.self.isDescribedBy(&m)
	})
}

// announceAbove gossips our alive message at the incarnation after another one. The last has no successor:
// others then take us back when they have forgotten us.
func (b *bridge) announceAbove(incarnation uint32) {
	if incarnation < math.MaxUint32 {
		b.self.Incarnation = incarnation + 1
	}
	b.self.redescribe()
	b.self.release() // nobody waits for the message that this one replaces
	b.announce()
}

// refute refutes a wrong update about this member at an incarnation.
func (b *bridge) refute(incarnation uint32) {
	switch {
	case !b.self.isActive():
	case incarnation < b.self.Incarnation:
		b.self.pending = max(b.self.pending, 1) // if a ping came with it, the ack says so
	default:
		b.log.printf("WARN", "Refuting what others say of this node at incarnation %d", incarnation)
		b.adoptMeta()
		b.announceAbove(incarnation)
		b.catchUpSoon()
		suspected := update{Member: b.core.Self()}
		suspected.State = swim.Suspect
		b.apply(suspected, false) // the core raises its health score, and gossips at once
	}
}

func (b *bridge) handleOwnAlive(m *mlwire.Member) {
	switch s := &b.self; {
	case !s.isActive():
	case !s.isAt(m.Addr, m.Port):
		b.host.conflict(s.node, nodeOf(m))
	case m.Incarnation > s.Incarnation, m.Incarnation == s.Incarnation && !s.isDescribedBy(m):
		b.refute(m.Incarnation)
	case m.Incarnation == s.Incarnation: // Our announcement has come back, and may be out of date by now.
		b.announceWrittenMeta()
	}
}

// adoptMeta takes over the metadata that the program has written to the local node, and reports whether it differs
// from ours. The caller then has to raise the incarnation.
func (b *bridge) adoptMeta() bool {
	meta, isNew := b.self.local.load()
	if !isNew || bytes.Equal(meta, b.self.Meta) {
		return false
	}
	if err := checkMeta(meta); err != nil {
		b.log.printf("ERR", "Not announcing the Meta of the local node: %v", err)
		return false
	}
	b.self.Meta = meta
	return true
}

// announceWrittenMeta gossips the metadata that the program has written to the local node, if there is any.
func (b *bridge) announceWrittenMeta() {
	if b.self.isActive() && b.adoptMeta() {
		b.announceAbove(b.self.Incarnation)
	}
}

// adoptAddress writes our address as others know it from an earlier process. For originals an IPv4
// address in 4 bytes is in conflict with the same in 16.
func (b *bridge) adoptAddress(m *mlwire.Member) {
	if s := &b.self; s.isAt(m.Addr, m.Port) && len(m.Addr) != len(s.Addr) {
		s.Addr = m.Addr
		s.redescribe()
	}
}

// setMeta gossips our metadata. It returns a channel that is closed when that is done, or nil if it is.
func (b *bridge) setMeta(meta []byte) <-chan struct{} {
	if !b.self.isActive() {
		return nil
	}
	changed := !bytes.Equal(meta, b.self.Meta)
	b.self.Meta = meta
	b.self.local.store(meta)
	if b.announceAbove(b.self.Incarnation); changed {
		b.host.notify(NodeUpdate, b.self.node)
	}
	return b.self.told
}

func (b *bridge) leave() {
	if !b.self.isActive() {
		return
	}
	b.peers.setState(&b.self.peer, StateLeft, b.out.Now())
	b.holdGossip() // not any longer
	b.self.release()
	b.host.notify(NodeLeave, b.self.node)
	b.core.Leave(b.out)
	b.flush()
}
