package sim

import (
	"errors"
	"time"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// A selfTest shows a broken promise to the oracle of a healthy cluster.
type selfTest struct {
	invariant string
	what      string
	show      func(o *oracle, n, m *Node)
}

// caught reports whether the oracle finds the broken promise.
func (l selfTest) caught() bool {
	w := New(1, LAN)
	w.Grow(3)
	w.Run(10 * time.Second)
	n, m := w.nodes[0], w.nodes[1]
	if len(w.Violations) > 0 || n.core.NumActive() != 2 {
		return false // the cluster must be healthy
	}
	w.current = n
	l.show(w.oracle, n, m)
	w.current = nil
	for _, v := range w.Violations {
		if v.Invariant == l.invariant {
			return true
		}
	}
	return false
}

// fakeOpen tells the oracle that a node opened a sealed packet of another node.
func (o *oracle) fakeOpen(n, m *Node, payload string, with func(ev *queuedEvent, l *sealedPacket)) {
	n.sealer = &sealer{keys: keyFile{1, 0}, ids: []ID{n.seen.id}}
	l := &sealedPacket{by: &sealer{}, plain: []byte("sealed"), to: n.seen.id}
	ev := queuedEvent{node: n, from: m, sealed: l}
	with(&ev, l)
	o.checkOpened(n, &ev, []byte(payload))
	n.sealer = nil
}

// fakeRefusal tells the oracle that a node refused a sealed packet of another node.
func (o *oracle) fakeRefusal(n, m *Node, why sealed.Fault, with func(l *sealedPacket)) {
	n.sealer = &sealer{keys: keyFile{1, 0}, ids: []ID{n.seen.id}}
	l := &sealedPacket{by: &sealer{count: 9}, plain: []byte("sealed"), to: n.seen.id, sealedAt: o.w.now}
	with(l)
	o.checkRefusal(n, &queuedEvent{node: n, from: m, sealed: l}, why)
	n.sealer = nil
}

// packetFrom returns a packet from one node to another.
func packetFrom(from, to *Node, m swim.Message, updates ...swim.Update[ID]) *swim.Packet[ID] {
	for i := range updates {
		updates[i].Sent = true
	}
	return &swim.Packet[ID]{Header: swim.Header[ID]{Src: from.seen.id, SrcIncarnation: from.seen.inc, Dst: to.seen.id, Message: m}, Updates: updates}
}

// newUpdate returns an update about an identity.
func newUpdate(id ID, state swim.State, inc swim.Incarnation, by ...ID) swim.Update[ID] {
	return swim.Update[ID]{Member: swim.Member[ID]{ID: id, State: state, Incarnation: inc}, By: by}
}

// fakeReceive tells the oracle that a node received a packet.
func (o *oracle) fakeReceive(n *Node, p *swim.Packet[ID]) {
	o.entered(n, input{kind: inputPacket})
	o.read(n, p)
}

// fakeProbe tells the oracle that a node starts a probe.
func (o *oracle) fakeProbe(n *Node) { o.entered(n, input{kind: inputTimer, timer: swim.TimerProbe}) }

var selfTests = []selfTest{
	{"S19", "a member that is down refutes", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip, newUpdate(n.seen.id, swim.Down, 0)))
		o.checkRefutation(n)
		o.checkIncarnation(n, 1, 0)
	}},
	{"S3", "an incarnation that was never used", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{2, 1}, swim.Alive, 5)))
	}},
	{"S3", "metadata that was never used", func(o *oracle, n, m *Node) {
		u := newUpdate(ID{2, 1}, swim.Alive, 0)
		u.Metadata = 3
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, u))
	}},
	{"S3", "an incarnation that decreases", func(o *oracle, n, m *Node) {
		n.seen.inc = 3
		o.checkIncarnation(n, 2, 0)
	}},
	{"S4", "an identity that never existed", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{2, 7}, swim.Alive, 0)))
	}},
	{"S4", "a header about an identity that never existed", func(o *oracle, n, m *Node) {
		p := packetFrom(n, m, swim.MessagePingReq)
		p.Header.About = ID{2, 7}
		o.fakeProbe(n)
		o.wrote(n, p)
	}},
	{"S4", "an address without a node", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{77, 1}, swim.Alive, 0)))
	}},
	{"S4", "a renewal above an identity that never existed", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip))
		o.noteIdentity(n, ID{0, 9})
	}},
	{"S4", "a renewal below an identity in the packet", func(o *oracle, n, m *Node) {
		o.noteStart(ID{0, 5}, 0)
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip, newUpdate(ID{0, 5}, swim.Alive, 0)))
		o.noteIdentity(n, ID{0, 2})
		o.checkAbove(n, true)
	}},
	{"S4", "a renewal below an identity that it had heard of", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		n.seen.heard = 5
		o.noteIdentity(n, ID{0, 2})
		o.checkAbove(n, false)
	}},
	{"S4", "a later identity that is ignored", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip, newUpdate(ID{0, 2}, swim.Alive, 0)))
		o.checkRefutation(n)
	}},
	{"S5", "an accuser without an accusation", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{2, 1}, swim.Suspect, 0, m.seen.id)))
		o.checkUnexplained(n)
	}},
	{"S5", "a down without a verdict", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{2, 1}, swim.Down, 0)))
		o.checkUnexplained(n)
	}},
	{"S5", "an accusation without a probe", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip))
		o.changed(n, &swim.Change[ID]{Knew: true, Knows: true, Before: newUpdate(ID{2, 1}, swim.Alive, 0), After: newUpdate(ID{2, 1}, swim.Suspect, 0, n.seen.id)})
	}},
	{"S5", "a verdict without a second accuser", func(o *oracle, n, m *Node) {
		o.entered(n, input{kind: inputTimer, timer: swim.TimerSuspicion})
		o.changed(n, &swim.Change[ID]{Knew: true, Knows: true, Before: newUpdate(ID{2, 1}, swim.Suspect, 0, n.seen.id), After: newUpdate(ID{2, 1}, swim.Down, 0, n.seen.id)})
	}},
	{"S10", "an answer to a misaddressed packet", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, m, swim.MessagePing))
		o.wrote(n, packetFrom(n, m, swim.MessageAck))
	}},
	{"S10", "a notification for a misaddressed packet", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, m, swim.MessagePing))
		o.in.notifications++
		o.checkIgnored(n, swim.DropMisaddressed)
	}},
	{"S10", "a change by a misaddressed packet", func(o *oracle, n, m *Node) {
		o.samples.hashes = 0
		o.fakeReceive(n, packetFrom(m, m, swim.MessagePing))
		o.in.hash++
		o.checkIgnored(n, swim.DropMisaddressed)
	}},
	{"S11", "an ack without a ping", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip))
		o.wrote(n, packetFrom(n, m, swim.MessageAck))
	}},
	{"S11", "an ack of a ping that never arrived", func(o *oracle, n, m *Node) {
		ack := packetFrom(m, n, swim.MessageAck)
		ack.Header.Number = 99
		n.seen.probe = probeState{target: m.seen.id, number: 99, on: true}
		o.fakeReceive(n, ack)
		o.stepped(n, nil)
	}},
	{"S11", "an ack of another probe that counts", func(o *oracle, n, m *Node) {
		ack := packetFrom(m, n, swim.MessageAck)
		ack.Header.Number = n.seen.probe.number + 1
		o.fakeReceive(n, ack)
		o.stepped(n, nil)
	}},
	{"S12", "an indirect ping without a request", func(o *oracle, n, m *Node) {
		ping := packetFrom(n, m, swim.MessageIndirectPing)
		ping.Header.About = ID{2, 1}
		o.fakeReceive(n, packetFrom(m, n, swim.MessagePing))
		o.wrote(n, ping)
	}},
	{"S12", "a request that is handled twice", func(o *oracle, n, m *Node) {
		asked, ping := packetFrom(m, n, swim.MessagePingReq), packetFrom(n, n.world.nodes[2], swim.MessageIndirectPing)
		asked.Header.About, ping.Header.About = ID{2, 1}, m.seen.id
		for range 2 {
			o.fakeReceive(n, asked)
			o.wrote(n, ping)
		}
	}},
	{"S12", "a forwarded ack without a request", func(o *oracle, n, m *Node) {
		ack, passed := packetFrom(n.world.nodes[2], n, swim.MessageIndirectAck), packetFrom(n, m, swim.MessageForwardedAck)
		ack.Header.About, passed.Header.About = m.seen.id, ID{2, 1}
		o.fakeReceive(n, ack)
		o.wrote(n, passed)
	}},
	{"S14", "two answers to one packet", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessagePing))
		o.wrote(n, packetFrom(n, m, swim.MessageAck))
		o.wrote(n, packetFrom(n, m, swim.MessageAck))
	}},
	{"S14", "an answer to an answer", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageAck))
		o.wrote(n, packetFrom(n, m, swim.MessageGossip))
	}},
	{"S14", "a chain of packets without end", func(o *oracle, n, m *Node) {
		o.entered(n, input{kind: inputPacket, edges: maxEdges})
		o.read(n, packetFrom(m, n, swim.MessagePing))
		o.wrote(n, packetFrom(n, m, swim.MessageAck))
	}},
	{"S14", "the same correction twice in a period", func(o *oracle, n, m *Node) {
		for range 2 {
			o.fakeReceive(n, packetFrom(m, n, swim.MessagePing))
			o.wrote(n, packetFrom(n, m, swim.MessageTurnUndead))
		}
	}},
	{"S14", "a turn-undead without a request", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageTurnUndead))
	}},
	{"S19", "a refutation without a suspicion", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip))
		o.checkIncarnation(n, 1, 0)
	}},
	{"S19", "a refutation too far", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip, newUpdate(n.seen.id, swim.Suspect, 0)))
		o.checkIncarnation(n, 2, 0)
	}},
	{"S21", "a change by a refused packet", func(o *oracle, n, m *Node) {
		o.checkRefused(n, n.core.Hash()+1, swim.DropMalformed)
	}},
	{"S22", "a change by a malformed packet", func(o *oracle, n, m *Node) {
		o.entered(n, input{kind: inputPacket})
		o.samples.hashes = 0
		o.unreadable(n)
		o.in.hash++
		o.checkIgnored(n, swim.DropMalformed)
	}},
	{"S23", "an opened packet that was never sealed", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(ev *queuedEvent, _ *sealedPacket) { ev.sealed = nil })
	}},
	{"S23", "a damaged packet that is opened", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(ev *queuedEvent, _ *sealedPacket) { ev.damaged = true })
	}},
	{"S23", "an opened packet with other content", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "Sealed", func(*queuedEvent, *sealedPacket) {})
	}},
	{"S23", "a packet of another cluster that is opened", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(_ *queuedEvent, l *sealedPacket) { l.cluster = 1 })
	}},
	{"S23", "a packet that is opened twice", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(ev *queuedEvent, l *sealedPacket) { l.openedBy = append(l.openedBy, n.sealer) })
	}},
	{"S23", "a replay from before the process started", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(_ *queuedEvent, l *sealedPacket) {
			n.sealer.fresh, n.sealer.startedAt, l.to = true, o.w.now.Add(1), ID{0, 7}
		})
	}},
	{"S23", "a challenge that was not made", func(o *oracle, n, m *Node) {
		o.checkAnswer(n, &queuedEvent{from: m})
	}},
	{"S23", "an unchanged packet is taken for forged", func(o *oracle, n, m *Node) {
		o.fakeRefusal(n, m, sealed.FaultForged, func(*sealedPacket) {})
	}},
	{"S23", "a new packet is taken for a replay", func(o *oracle, n, m *Node) {
		o.fakeRefusal(n, m, sealed.FaultReplay, func(*sealedPacket) {})
	}},
	{"S14", "a challenge that is larger than its packet", func(o *oracle, n, m *Node) {
		o.checkChallenge(n, &queuedEvent{from: m}, 60, 61)
	}},
	{"F29", "a packet under a retired key that is opened", func(o *oracle, n, m *Node) {
		o.fakeOpen(n, m, "sealed", func(_ *queuedEvent, l *sealedPacket) { l.key = 2 })
	}},
	{"F29", "a packet under a retired key that is examined", func(o *oracle, n, m *Node) {
		o.fakeRefusal(n, m, sealed.FaultUnknown, func(l *sealedPacket) { l.key = 2 })
	}},
	{"F29", "a packet that is refused for its key", func(o *oracle, n, m *Node) {
		o.fakeRefusal(n, m, sealed.FaultKey, func(l *sealedPacket) { l.key = 2 })
	}},
	{"F29", "a packet that is refused for its key too early", func(o *oracle, n, m *Node) {
		o.w.keyring.retired = map[int]time.Duration{2: time.Second}
		o.fakeRefusal(n, m, sealed.FaultKey, func(l *sealedPacket) { l.key = 2 })
	}},
	{"S24", "a record that another member left", func(o *oracle, n, m *Node) {
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip, newUpdate(ID{2, 1}, swim.Left, 0)))
	}},
	{"S24", "a leave without the owner", func(o *oracle, n, m *Node) {
		p := packetFrom(n, m, swim.MessageGossip)
		p.Header.SrcState = swim.Left
		o.fakeProbe(n)
		o.wrote(n, p)
	}},
	{"S24", "an alive member after it left", func(o *oracle, n, m *Node) {
		n.seen.life.left = true
		o.fakeProbe(n)
		o.wrote(n, packetFrom(n, m, swim.MessageGossip))
	}},
	{"S24", "a renewal after the member left", func(o *oracle, n, m *Node) {
		n.seen.state = swim.Left
		o.fakeProbe(n)
		o.noteIdentity(n, ID{0, 2})
	}},
	{"S26", "two renewals at once", func(o *oracle, n, m *Node) {
		for range 2 {
			o.notified(n, swim.Notification[ID]{Kind: swim.NotifyRejoin, Member: swim.Member[ID]{ID: ID{0, 2}}, Old: n.seen.id})
		}
	}},
	{"S26", "endless renewals at one address", func(o *oracle, n, m *Node) {
		for range 37 {
			n.seen.now = n.seen.now.Add(n.seen.cfg.Period / 2)
			o.notified(n, swim.Notification[ID]{Kind: swim.NotifyRejoin, Member: swim.Member[ID]{ID: ID{0, 3}}, Old: n.seen.id})
		}
	}},
	{"S26", "a conflict that is not reported", func(o *oracle, n, m *Node) {
		o.notified(n, swim.Notification[ID]{Kind: swim.NotifyRejoin, Member: swim.Member[ID]{ID: ID{0, 3}}, Old: n.seen.id})
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip, newUpdate(ID{0, 2}, swim.Alive, 0)))
		o.checkRefutation(n)
	}},
	{"S47", "a dismissal without a question", func(o *oracle, n, _ *Node) {
		o.checkDismissal(n, ID{1, 7})
	}},
	{"S47", "the dismissal of a member that could answer", func(o *oracle, n, m *Node) {
		n.seen.questions = map[ID][]question{m.seen.id: {{}, {local: n.seen.now, at: o.w.now}}}
		o.checkDismissal(n, m.seen.id)
	}},
	{"S48", "a proof without a closed stream", func(o *oracle, n, m *Node) {
		n.seen.cfg.HoldStreams = true
		o.checkProof(n, m.seen.id)
	}},
	{"S29", "a packet that is parsed differently", func(o *oracle, n, m *Node) {
		p := packetFrom(n, m, swim.MessageGossip)
		data, _ := codec.Append(nil, 1400, p)
		p.Header.SrcMetadata++
		o.checkCodec(n, p, data)
	}},
	{"S30", "a refused configuration in use", func(o *oracle, n, m *Node) {
		n.seen.cfg.Period++
		o.checkConfig(n, &swim.ConfigError{})
	}},
	{"S32", "a member of an unconnected cluster", func(o *oracle, n, m *Node) {
		for _, n := range o.w.nodes {
			n.Seeds = Set{}
		}
		m.seen.life.cluster = -1
		o.checkConnected(n, m.seen.id)
	}},
	{"S13", "a violation found by a guard", func(o *oracle, n, m *Node) {
		o.report(n, errors.Join(&swim.Violation{Invariant: "S13", What: "a lie"}))
	}},
	{"S14", "a gossip that answers a gossip", func(o *oracle, n, m *Node) {
		o.fakeReceive(n, packetFrom(m, n, swim.MessageGossip))
		o.wrote(n, packetFrom(n, m, swim.MessageGossip))
	}},
	{"S29", "ignored bytes after a packet", func(o *oracle, n, m *Node) {
		p := packetFrom(n, m, swim.MessagePing)
		data, _ := codec.Append(nil, 1400, p)
		o.checkWritten(n, p, append(data, 0))
	}},
	{"S30", "an invalid configuration in use", func(o *oracle, n, m *Node) {
		cfg := n.core.Config()
		cfg.RoundTrip = cfg.Period
		o.checkValid(n, cfg)
	}},
}
