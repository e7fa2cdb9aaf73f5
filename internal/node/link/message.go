package link

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/selkie-go/selkie/swim"
)

// A Message is a packet between two nodes that is not part of the protocol.
//
//	kind 1 | from | to | body
//
// An identity is the length of its address in a byte, the address and port as netip writes them, and 8
// bytes of generation.
type Message struct {
	Kind     Kind
	From, To swim.ID
	Body     []byte
}

// A Kind is the first byte of a message.
type Kind uint8

// The kinds. docs/internals/wire.md has their bodies.
const (
	KindPing     Kind = iota + 1 // a request that is answered with a pong
	KindPong                     // answers a ping or who with its number
	KindPayload                  // a request with a payload for the owner
	KindPacket                   // a packet of the protocol, over a stream
	KindDone                     // ends a stream, or answers a payload or question with its outcome
	KindWho                      // a number: asks which member is at an address
	KindQuestion                 // a request that the owner answers
	KindAgain                    // a request for the outcome of an earlier question with its number
	KindEntries                  // items of the store, over a stream
	KindCall                     // a call of package rpc, or a piece of one
	KindTimed                    // a question with the time that its caller has left
	KindReceipt                  // the numbers of timed questions that have ended
	KindTopic                    // a payload or a timed question for a topic
	KindTrial                    // asks a member to try the paths to the sender
	KindHold                     // keeps a stream open, and may name a member of release 0.2
	KindAway                     // tells a process that the sender has not had it as a member for a long time
	numKinds
)

// ErrMessage is the error for bytes that cannot be read, and for an answer of the wrong kind.
var ErrMessage = errors.New("selkie: not a message of a node")

// AppendMessage appends a message up to its body.
func AppendMessage(b []byte, kind Kind, from, to swim.ID) []byte {
	return AppendID(AppendID(append(b, byte(kind)), from), to)
}

// AppendID appends an identity.
func AppendID(b []byte, id swim.ID) []byte {
	start := len(b)
	b, err := id.Addr().AddrPort().AppendBinary(append(b, 0))
	if err != nil {
		panic(err) // it never fails
	}
	b[start] = byte(len(b) - start - 1)
	return binary.BigEndian.AppendUint64(b, id.Generation())
}

// ReadID reads an identity from the start of b.
func ReadID(b []byte) (id swim.ID, rest []byte, ok bool) {
	addr, rest, _ := CutShort(b) // after a failure there is no rest
	var at netip.AddrPort
	if len(rest) < 8 || at.UnmarshalBinary(addr) != nil {
		return id, nil, false
	}
	id, err := swim.NewID(at, binary.BigEndian.Uint64(rest))
	return id, rest[8:], err == nil
}

// ReadMessage reads a message. The body points into b.
func ReadMessage(b []byte) (m Message, ok bool) {
	if len(b) == 0 || Kind(b[0]) == 0 || Kind(b[0]) >= numKinds {
		return m, false
	}
	m.Kind = Kind(b[0])
	if m.From, b, ok = ReadID(b[1:]); !ok {
		return m, false
	}
	m.To, m.Body, ok = ReadID(b)
	return m, ok
}

// MaxHeader is the most bytes of a message beside its body. It has two IPv6 addresses with
// zones then.
const MaxHeader = 1 + 2*(1+18+16+8)

// CutShort cuts off bytes that have their length in a byte before them.
func CutShort(b []byte) (head, rest []byte, ok bool) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, nil, false
	}
	n := 1 + int(b[0])
	return b[1:n], b[n:], true
}
