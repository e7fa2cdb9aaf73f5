package memberlist

import (
	"math"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// codec is the [swim.Codec] of the core. It cannot parse a datagram, which has no
// sender and holds several messages. So Parse returns the packet that the bridge
// prepared. Append looks up the fields that a record lacks.
type codec struct {
	self  *self
	peers *peers
	pings *pings
	clock func() swim.Instant
	pacer *pacer

	header     header // of the next packet for the core
	updates    []update
	ackPayload []byte // for its answer

	compound mlwire.Compound
}

// maxUDP is the size of the largest datagram over IPv4.
const maxUDP = 65507

// standIn is passed to the core as the data of each packet. Its length limits the
// core's answer.
var standIn [maxUDP]byte

// minRoom is the minimum room for the messages of a datagram, in bytes.
const minRoom = 128

func (*codec) MaxHeader() int { return minRoom / 2 }
func (*codec) MaxUpdate() int { return minRoom / 2 }

func (*codec) Limits() swim.Limits {
	return swim.Limits{Incarnation: math.MaxUint64, Number: math.MaxUint32, Unpadded: true, Unsynced: true}
}

// AppendID leaves out the life, so that all members agree on their neighbours.
func (*codec) AppendID(b []byte, id identity) []byte { return append(append(b, id.name...), 0) }

func (c *codec) Parse(_ []byte, p *swim.Packet[identity]) error {
	p.Reset()
	p.Header, p.Updates = c.header, append(p.Updates, c.updates...)
	return nil
}

// Append appends the messages of a datagram, or nothing if the packet means nothing on this wire.
func (c *codec) Append(b []byte, room int, p *swim.Packet[identity]) ([]byte, error) {
	if c.pacer.isFutile(&p.Header) {
		return b, nil
	}
	to := c.peers.byName[p.Header.Dst.name]
	c.compound.Room = room
	c.compound.Reset()
	if m := c.message(p, to); m != nil {
		c.compound.Add(m.Append(b[len(b):]))
	}
	switch {
	case !c.self.isActive():
		c.compound.Add(c.self.goodbye())
	case !to.isActive(): // another cluster may have its address by now, and must not learn of ours
		c.compound.Add(to.accusation(mlwire.Suspect, c.self.Name))
		return c.compound.Append(b), nil
	case c.self.pending > 0 && c.compound.Add(c.self.alive):
		c.self.noteSent()
	}
	for i := range p.Updates {
		u := &p.Updates[i]
		switch {
		case u.ID == to.id && u.State == swim.Alive && p.Header.Message != swim.MessageGossip, c.isStale(u, to):
			u.Sent = true
		default: // what a suspect is sent does not count, because it is probably dead
			u.Sent = c.addUpdate(u) && (u.ID == to.id || !isNotice(p))
		}
	}
	return c.compound.Append(b), nil
}

// isNotice reports whether a packet tells its receiver that it is suspected or gone.
func isNotice(p *swim.Packet[identity]) bool {
	return len(p.Updates) > 0 && p.Updates[0].ID == p.Header.Dst && p.Updates[0].State != swim.Alive
}

// isStale reports whether a member was gone long before we learnt of the receiver. The update has then waited for
// want of receivers, and could only hit a later process of that name.
func (c *codec) isStale(u *update, to *peer) bool {
	return !u.State.Active() && to.began.Sub(c.peers.byName[u.ID.name].since) > newMemberTime
}

// message returns the message for the header of a packet, or nil. A packet to a
// suspect or dead member becomes a ping, because only a process with the right name
// answers it.
func (c *codec) message(p *swim.Packet[identity], to *peer) *mlwire.Message {
	h := &p.Header
	switch h.Message {
	case swim.MessageAck:
		return &mlwire.Message{Kind: mlwire.Ack, SeqNo: h.Number, Payload: c.ackPayload}
	case swim.MessageForwardedAck:
		return &mlwire.Message{Kind: mlwire.Ack, SeqNo: h.Number}
	case swim.MessageNack:
		return &mlwire.Message{Kind: mlwire.Nack, SeqNo: h.Number}
	case swim.MessagePing:
		if !c.self.isActive() && c.pacer.isSlow(to) { // the goodbye goes alone
			return nil
		}
	case swim.MessageGossip:
		if !isNotice(p) || to.isActive() && !c.pacer.allowNotice(to) {
			return nil
		}
	}
	m := c.self.ping(to.Name, c.pings.add(h, c.clock()))
	if about := c.peers.byName[h.About.name]; h.Message == swim.MessagePingReq && about != nil {
		m.Kind = mlwire.IndirectPing
		m.Member = about.Member
		m.WantsNack = h.NackAfter > 0 && to.target.understands >= versionNack // A relayed notice wants none.
	}
	return m
}

// ping returns a ping from us.
func (s *self) ping(to string, seq uint32) *mlwire.Message {
	return &mlwire.Message{Kind: mlwire.Ping, Member: mlwire.Member{Name: to}, SeqNo: seq, SourceNode: s.Name, SourceAddr: s.Addr, SourcePort: s.Port}
}

// addUpdate reports whether an update fits. A suspect message names one accuser, so each gets its own.
func (c *codec) addUpdate(u *update) (fits bool) {
	switch p := c.peers.byName[u.ID.name]; {
	case u.State == swim.Alive:
		return c.compound.Add(p.alive)
	case u.State == swim.Left:
		return c.compound.Add(p.goodbye())
	case u.State == swim.Down && p.isLoneVerdict:
		// We may have been cut off. An original repeats our accusation in its own name, and would believe a verdict.
		return c.compound.Add(p.accusation(mlwire.Suspect, c.self.Name))
	case u.State == swim.Down:
		return c.compound.Add(p.accusation(mlwire.Dead, c.self.Name))
	case len(u.By) == 0:
		return c.compound.Add(p.accusation(mlwire.Suspect, c.self.Name))
	default:
		for _, by := range u.By {
			fits = c.compound.Add(p.accusation(mlwire.Suspect, by.name)) || fits
		}
		return fits
	}
}
