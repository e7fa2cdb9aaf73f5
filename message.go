package selkie

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/selkie-go/selkie/swim"
)

// A message is a packet between two nodes that is not part of the protocol. Some carry a [Message] of
// the owner.
//
//	kind 1 | from | to | body
//
// An identity is the length of its address in a byte, the address and port as netip writes them, and 8
// bytes of generation.
type message struct {
	kind     messageKind
	from, to ID
	body     []byte
}

type messageKind uint8

// Requests have the body that [requests] describes.
const (
	messagePing     messageKind = iota + 1 // a request that is answered with a pong
	messagePong                            // answers a ping or who with its number
	messagePayload                         // a request with a payload for the owner, see [exchange]
	messagePacket                          // a packet of the protocol, over a stream
	messageDone                            // ends a stream, or answers a payload or question with its outcome
	messageWho                             // a number: asks who is at an address
	messageQuestion                        // a request that the owner answers
	messageAgain                           // a request for the outcome of an earlier question with its number
	messageEntries                         // items of the store, over a stream, see [shared]
	numMessageKinds
)

var errMessage = errors.New("selkie: not a message of a node")

// appendMessage appends a message up to its body.
func appendMessage(b []byte, kind messageKind, from, to ID) []byte {
	return appendID(appendID(append(b, byte(kind)), from), to)
}

func appendID(b []byte, id ID) []byte {
	at, err := id.Addr().AddrPort().MarshalBinary()
	if err != nil {
		panic(err) // it never fails
	}
	b = append(append(b, byte(len(at))), at...)
	return binary.BigEndian.AppendUint64(b, id.Generation())
}

// readID cuts off what appendID wrote.
func readID(b []byte) (id ID, rest []byte, ok bool) {
	addr, rest, _ := cutShort(b) // after a failure there is no rest
	var at netip.AddrPort
	if len(rest) < 8 || at.UnmarshalBinary(addr) != nil {
		return id, nil, false
	}
	id, err := swim.NewID(at, binary.BigEndian.Uint64(rest))
	return id, rest[8:], err == nil
}

// readMessage reads a message. The body points into b.
func readMessage(b []byte) (m message, ok bool) {
	if len(b) == 0 || messageKind(b[0]) == 0 || messageKind(b[0]) >= numMessageKinds {
		return m, false
	}
	m.kind = messageKind(b[0])
	if m.from, b, ok = readID(b[1:]); !ok {
		return m, false
	}
	m.to, m.body, ok = readID(b)
	return m, ok
}

// maxMessageHeader is the most bytes of a message beside its body. It has two IPv6 addresses with
// zones then.
const maxMessageHeader = 1 + 2*(1+18+16+8)

// cutShort cuts off bytes that have their length in a byte before them.
func cutShort(b []byte) (head, rest []byte, ok bool) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, nil, false
	}
	n := 1 + int(b[0])
	return b[1:n], b[n:], true
}
