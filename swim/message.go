package swim

import (
	"fmt"
	"strings"
)

// A Message says what a packet asks of its receiver.
//
// A direct probe:
//
//	a --ping(i)-------------> b
//	a <-------------ack(i)--- b
//
// When the ack is overdue, a asks k others to try (here c):
//
//	a --ping-req(i, b)------> c --indirect-ping(i, a)--> b
//	a <--forwarded-ack(i, b)- c <--indirect-ack(i, a)--- b
//
// Either ack ends the probe. Without one, a suspects b. A helper that hears nothing from b
// sends a nack in time, so that a knows that its packets arrive:
//
//	a <------------nack(i)--- c
//
// Joining, spreading updates, and notifying a member that is down:
//
//	a --announce------------> s      may I join?
//	a <---------------feed--- s      some of the active members
//	a --gossip--------------> b      nothing but updates
//	a --broadcast-----------> b      nothing but the owner's payloads
//	a --turn-undead---------> b      you are considered down
//
// Two members whose digests differ find the difference, at a cost that depends on the
// difference alone:
//
//	a --sync(i)-------------> b      cells of a sketch of the members that a knows
//	a <------------diff(i)--- b      the records that a lacks, and which b lacks; or: more cells
//	a --records(i)----------> b      those, and where a knows better than b
//
// The owners of two members compare what they share (see [StateHandler]):
//
//	a --state---------------> b      payloads for b alone, until nothing differs
type Message uint8

// The messages.
const (
	MessagePing         Message = 0
	MessageAck          Message = 1
	MessagePingReq      Message = 2
	MessageIndirectPing Message = 3
	MessageIndirectAck  Message = 4
	MessageForwardedAck Message = 5
	MessageAnnounce     Message = 6
	MessageNack         Message = 7
	MessageFeed         Message = 8
	MessageGossip       Message = 9
	MessageBroadcast    Message = 10
	MessageTurnUndead   Message = 11
	MessageSync         Message = 12
	MessageDiff         Message = 13
	MessageRecords      Message = 14
	MessageState        Message = 15
)

// numMessages bounds the values of Message.
const numMessages = 16

// A messageKind says which fields the packets of a message have.
type messageKind struct {
	name                                      string
	number, about, updates, payloads, request bool
	answer                                    bool
}

var messageKinds = [numMessages]messageKind{
	MessagePing:         {name: "ping", number: true, updates: true, payloads: true, request: true},
	MessageAck:          {name: "ack", number: true, updates: true, payloads: true, answer: true},
	MessagePingReq:      {name: "ping-req", number: true, about: true, updates: true, payloads: true, request: true},
	MessageIndirectPing: {name: "indirect-ping", number: true, about: true, updates: true, payloads: true, request: true},
	MessageIndirectAck:  {name: "indirect-ack", number: true, about: true, updates: true, payloads: true, answer: true},
	MessageForwardedAck: {name: "forwarded-ack", number: true, about: true, updates: true, payloads: true, answer: true},
	MessageAnnounce:     {name: "announce", request: true},
	MessageNack:         {name: "nack", number: true, about: true, updates: true, payloads: true, answer: true},
	MessageFeed:         {name: "feed", updates: true, payloads: true, answer: true},
	MessageGossip:       {name: "gossip", updates: true, payloads: true},
	MessageBroadcast:    {name: "broadcast", payloads: true},
	MessageTurnUndead:   {name: "turn-undead", about: true, answer: true},
	MessageSync:         {name: "sync", number: true, payloads: true, request: true},
	MessageDiff:         {name: "diff", number: true, updates: true, payloads: true, answer: true},
	MessageRecords:      {name: "records", number: true, updates: true, answer: true},
	MessageState:        {name: "state", payloads: true},
}

// kind returns the fields of the message. An unknown one has none.
func (m Message) kind() messageKind {
	if m < numMessages {
		return messageKinds[m]
	}
	return messageKind{}
}

// Valid reports whether m is one of the messages.
func (m Message) Valid() bool { return m.kind().name != "" }

// HasNumber reports whether the header carries the number of a probe.
func (m Message) HasNumber() bool { return m.kind().number }

// HasAbout reports whether the header names a third identity.
func (m Message) HasAbout() bool { return m.kind().about }

// isRelayResult reports whether the message is the result of a probe that the receiver
// asked for.
func (m Message) isRelayResult() bool { return m == MessageForwardedAck || m == MessageNack }

// HasUpdates reports whether member updates may follow the header.
func (m Message) HasUpdates() bool { return m.kind().updates }

// hasPages reports whether the header may name a page of a list of members.
func (m Message) hasPages() bool { return m == MessageAnnounce || m == MessageFeed }

// hasDigest reports whether the header may have a digest.
func (m Message) hasDigest() bool { return m == MessagePing || m == MessageAck }

// HasPayloads reports whether payloads may follow: those of the owner, or the single
// one of a sync or diff.
func (m Message) HasPayloads() bool { return m.kind().payloads }

// isReconciled reports whether the updates are records that the sender knows, which may
// be old.
func (m Message) isReconciled() bool {
	return m == MessageFeed || m == MessageDiff || m == MessageRecords
}

// hasSyncBody reports whether the single payload of the message is a [syncBody].
func (m Message) hasSyncBody() bool { return m == MessageSync || m == MessageDiff }

// String returns the message in lower case, as in the drawing above.
func (m Message) String() string {
	if m.Valid() {
		return m.kind().name
	}
	return fmt.Sprintf("Message(%d)", uint8(m))
}

// A Header opens every packet. It is an update about its sender, too.
type Header[ID any] struct {
	Src, Dst       ID
	SrcIncarnation Incarnation
	SrcMetadata    uint64 // version, see [Member]
	SrcState       State  // Alive, or Left after the sender left
	Message        Message
	Number         uint32 // of the probe, where the message has one
	// NackAfter belongs to a ping-req: after so many milliseconds without an ack of the
	// target the receiver should answer with a nack; 0 for never.
	NackAfter uint32
	// Page belongs to announces and feeds. An announce asks for this page of the
	// receiver's list of active members, from 1 on, or for a random sample if it is 0. A
	// feed says which page it is, or 0 if it is a sample or the last page.
	Page uint32
	// Anybody belongs to an announce: it is for any process at the address of Dst, because
	// the sender's owner named that address. Without it an announce is for the process of
	// Dst alone, which may have renewed its identity.
	Anybody bool
	// Digest belongs to a ping and an ack: it sums up the members that the sender knows.
	// It is zero if the sender does not say.
	Digest Digest
	// StateDigest belongs to an ack: it sums up the state of the sender's owner in 48 bits,
	// see [StateHandler]. It is zero if there is none.
	StateDigest uint64
	// About is a third identity: the target of a ping-req, forwarded-ack and nack, the
	// asker of an indirect-ping and indirect-ack, and in a turn-undead the newest known
	// identity of the receiver's address.
	About ID
	// AboutIncarnation is the incarnation at which the receiver of a turn-undead is down.
	AboutIncarnation Incarnation
}

// String returns the message, its number and the third identity.
func (h Header[ID]) String() string {
	var b strings.Builder
	b.WriteString(h.Message.String())
	if h.Message.HasNumber() {
		fmt.Fprintf(&b, " #%d", h.Number)
	}
	if h.Message == MessageTurnUndead {
		fmt.Fprintf(&b, " %v down %d", h.About, h.AboutIncarnation)
	} else if h.Message.HasAbout() {
		fmt.Fprintf(&b, " %v", h.About)
	}
	if h.SrcState == Left {
		b.WriteString(" (left)")
	}
	return b.String()
}

// A Packet is a header, updates about members, and payloads of the owner.
type Packet[ID any] struct {
	Header   Header[ID]
	Updates  []Update[ID]
	Payloads [][]byte
	// PadTo lengthens an announce with zeros to this many bytes, so that its
	// answer may be as long. Parse leaves it 0.
	PadTo int
	// Unknown counts the optional fields that Parse skipped.
	Unknown int
	// Accusers is the memory behind the By of the updates.
	Accusers []ID

	scratch []byte // memory of Parse; means nothing between calls
}

// Reset empties the packet and keeps its memory.
func (p *Packet[ID]) Reset() {
	*p = Packet[ID]{
		Updates:  p.Updates[:0],
		Payloads: p.Payloads[:0],
		Accusers: p.Accusers[:0],
		scratch:  p.scratch,
	}
}

// String returns the header and the updates in brackets.
func (p *Packet[ID]) String() string {
	var b strings.Builder
	b.WriteString(p.Header.String())
	if len(p.Updates) > 0 {
		b.WriteString(" [")
		for i, u := range p.Updates {
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString(u.String())
		}
		b.WriteByte(']')
	}
	var s syncBody
	switch n := len(p.Payloads); {
	case n == 1 && p.Header.Message.hasSyncBody() && s.parse(p.Header.Message, p.Payloads[0]):
		b.WriteByte(' ')
		b.WriteString(s.String())
	case n > 0:
		fmt.Fprintf(&b, " +%d payloads", n)
	}
	return b.String()
}
