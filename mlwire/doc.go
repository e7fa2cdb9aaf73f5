// Package mlwire reads and writes the wire format of hashicorp/memberlist, protocol versions 1 to 5.
//
// A [Message] is one byte for its kind and a msgpack map. A datagram holds one message or a [Compound]
// of several, and a stream one request and at most one answer. [Layers] wraps both in label, encryption,
// checksum and compression.
//
// The package writes what the oldest members read, and reads what any of them writes. No input makes it
// panic or allocate by a declared length. It was written from recorded traffic, which is in testdata.
package mlwire

import "errors"

// The reasons for which input is refused. Errors wrap one of them, or come from the reader of a stream.
var (
	ErrMalformed = errors.New("malformed message")
	ErrTooBig    = errors.New("message is too large")
	ErrChecksum  = errors.New("wrong checksum")
	ErrLabel     = errors.New("wrong label")
	ErrKey       = errors.New("no installed keys could decrypt the message")
)

// The limits of the format, in bytes.
const (
	MaxLabel   = 255
	MaxPayload = 20 << 20 // of a user message or user state, and of an encrypted stream

	maxInflated = 40 << 20 // of all that a datagram or stream is decompressed to
)

const (
	maxMembers  = 1 << 20 // in a push/pull
	maxMessages = 4096    // in a datagram
	maxDepth    = 16      // of layers in layers, and of unknown fields
)
