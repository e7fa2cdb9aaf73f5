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
// An identity is the length of its address in a byte, the address and port as netip writes them,
// and 8 bytes of generation.
type Message struct {
	Kind     Kind
	From, To swim.ID
	Body     []byte
}

// A Kind is the first byte of a message.
type Kind uint8

// The message kinds. docs/internals/wire.md specifies the body of each.
const (
	KindPing    Kind = iota + 1 // A ping is answered with a pong.
	KindPong                    // A pong answers KindPing or KindWho, and repeats its number.
	KindPayload                 // The message has a payload for the application.
	KindPacket                  // The message carries a packet of the protocol over a stream.
	KindDone                    // The message ends a stream, or reports the outcome of a payload or question.
	KindWho                     // The message asks which member is at an address. Its body is a number.
	_                           // This number is not used.
	KindAgain                   // The message asks for the outcome of the earlier question with its number.
	KindEntries                 // The message carries items of the store over a stream.
	KindCall                    // The message is all or part of a call of package rpc.
	KindTimed                   // The message is a question with the time that its caller has left.
	KindReceipt                 // The message lists the numbers of timed questions that have ended.
	KindTopic                   // The message is a payload or a timed question for a topic.
	KindTrial                   // The message asks a member to test the paths to the sender.
	KindHold                    // The message keeps a stream open.
	KindAway                    // The message says that the sender has not had the receiver as a member for a long time.
	KindBatch                   // The message carries several calls, outcomes and receipts.
	KindCompare                 // The message asks for entries of the maps, before its sender joins.
	numKinds
)

// ErrMessage is the error for bytes that cannot be read, and for an answer of the wrong kind.
var ErrMessage = errors.New("selkie: not a message of a node")

// AppendMessage appends a message header to b. The caller appends the body.
func AppendMessage(b []byte, kind Kind, from, to swim.ID) []byte {
	return AppendID(AppendID(append(b, byte(kind)), from), to)
}

// AppendID appends an identity.
func AppendID(b []byte, id swim.ID) []byte {
	start := len(b)
	b, err := id.Addr().AddrPort().AppendBinary(append(b, 0))
	if err != nil {
		panic(err) // AppendBinary never fails.
	}
	b[start] = byte(len(b) - start - 1)
	return binary.BigEndian.AppendUint64(b, id.Generation())
}

// ReadID reads an identity from the start of b.
func ReadID(b []byte) (id swim.ID, rest []byte, ok bool) {
	addr, rest, _ := CutShort(b) // After a failure, rest is empty and fails the next check.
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

// MaxHeader is the largest size of a message without its body, which it reaches with two IPv6
// addresses that have zones.
const MaxHeader = 1 + 2*(1+18+16+8)

// CutShort splits b after a field with a one-byte length prefix, and returns the field's content
// and the remaining bytes.
func CutShort(b []byte) (head, rest []byte, ok bool) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, nil, false
	}
	n := 1 + int(b[0])
	return b[1:n], b[n:], true
}
