package tcplink

import "bytes"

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
func (k Kind) Refusal() Refusal { return Refusal("uses another transport: " + k.String()) }

// The first bytes of connections.
const (
	Packets byte = 0xf1 // of a caller on plain TCP that sends datagrams
	Stream  byte = 0xf2 // of one that opens a stream

	Greeting byte = 0x32 // of a stream of package sealed, from the side that was dialled
	Reply    byte = 0x33 // to that greeting

	handshake = 0x16 // of TLS
)

// OfCaller returns the transport of a caller by its first byte.
func OfCaller(first byte) Kind {
	switch first {
	case Packets, Stream:
		return TCP
	case handshake:
		return TLS
	case Reply:
		return UDP
	}
	return Unknown
}

// Notice returns what TCP or TLS says to a caller of another kind, or to a silent one. It has the form of a greeting,
// so a member on UDP of any version replies.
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
