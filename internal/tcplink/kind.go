package tcplink

import (
	"bytes"

	"github.com/selkie-go/selkie/internal/concern"
)

// A Kind is one of the transports. Members of different ones cannot talk.
type Kind uint8

// The kinds. UDP has streams over TCP on the same port.
const (
	Unknown Kind = iota
	UDP
	TCP
	TLS
)

func (k Kind) String() string {
	return [...]string{Unknown: "another protocol", UDP: "UDP", TCP: "plain TCP", TLS: "TLS"}[k]
}

// Refusal returns the error for a node of this kind, if ours is another.
func (k Kind) Refusal() Refusal {
	return Refusal(concern.OtherTransport.With("uses another transport: " + k.String()))
}

// The first bytes of connections.
const (
	Greeting byte = 0x32 // of a stream of package sealed, from the side that was dialled
	Reply    byte = 0x33 // to that greeting

	Alert     byte = 0x15 // of TLS
	handshake byte = 0x16 // of TLS
)

// A Knock opens a connection without TLS. It has the form of the header of a TLS record that is too
// long. So an HTTPS server answers with an [Alert], and keeps the knock in its error: both sides
// can name the mismatch.
type Knock string

// The knocks.
const (
	KnockSize = 5

	Packets   Knock = "\x15\x03\x03\xff\xf1" // of a caller on plain TCP that sends datagrams
	Stream    Knock = "\x15\x03\x03\xff\xf2" // of one that opens a stream
	Ungreeted Knock = "\x15\x03\x03\xff\x33" // of a caller on UDP that has got no greeting
)

// OfCaller returns the transport of a caller by its first byte, or by its knock.
func OfCaller(first []byte) Kind {
	if len(first) == 0 {
		return Unknown
	}
	switch knock := Knock(first[:min(len(first), KnockSize)]); {
	case knock == Packets, knock == Stream:
		return TCP
	case knock == Ungreeted, first[0] == Reply:
		return UDP
	case first[0] == handshake:
		return TLS
	}
	return Unknown
}

// Notice returns what TCP or TLS says to a caller of another kind, or to a silent one. It has the
// form of a greeting, so a member on UDP of any version replies.
func (k Kind) Notice() []byte {
	name := "tcp"
	if k == TLS {
		name = "tls"
	}
	return append([]byte{Greeting}, name+" only: selkie"...)
}

// OfAnswer returns the transport of the side that was dialled by its greeting or notice.
func OfAnswer(greeting []byte) Kind {
	switch {
	case bytes.Equal(greeting, TCP.Notice()):
		return TCP
	case bytes.Equal(greeting, TLS.Notice()):
		return TLS
	}
	return UDP
}
