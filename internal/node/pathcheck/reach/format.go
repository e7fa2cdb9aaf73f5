package reach

import (
	"encoding/binary"
	"net/netip"
)

// A Question asks another member, the witness, to test whether it can reach the sender's advertised
// address.
//
//	number u64 | token u64 | flags u8
type Question struct {
	Number uint64 // The answer repeats Number.
	Token  uint64 // Token is the body of the datagrams that the witness sends.
	// Dial asks for a stream as well.
	Dial bool
	// Complains says that a path to the witness has failed.
	Complains bool
}

const (
	flagDial      = 1 << 0
	flagComplains = 1 << 1
	questionSize  = 17
	answerSize    = 10 // The address follows these bytes.
)

// Append appends the question.
func (q Question) Append(b []byte) []byte {
	var flags byte
	if q.Dial {
		flags |= flagDial
	}
	if q.Complains {
		flags |= flagComplains
	}
	return append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, q.Number), q.Token), flags)
}

// ReadQuestion reads a question. It ignores further flags and bytes.
func ReadQuestion(b []byte) (q Question, ok bool) {
	if len(b) < questionSize {
		return q, false
	}
	flags := b[questionSize-1]
	return Question{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:]), flags&flagDial != 0, flags&flagComplains != 0}, true
}

// An Answer is the witness's reply. On the wire it comes after the question's number.
//
//	outcome u8 | generation u64 | length u8, address
type Answer struct {
	Dial       Outcome
	Generation uint64     // Generation identifies the process that answered the witness's stream.
	Seen       netip.Addr // Seen is the source address of the question, if it came over a stream.
}

// Append appends the answer.
func (a Answer) Append(b []byte) []byte {
	seen := a.Seen.AsSlice()
	return append(append(binary.BigEndian.AppendUint64(append(b, byte(a.Dial)), a.Generation), byte(len(seen))), seen...)
}

// ReadAnswer reads an answer. It ignores further bytes, and takes an outcome of a later version for
// a failure.
func ReadAnswer(b []byte) (a Answer, ok bool) {
	if len(b) < answerSize || len(b) < answerSize+int(b[answerSize-1]) {
		return a, false
	}
	if a.Dial = Outcome(b[0]); a.Dial >= numOutcomes {
		a.Dial = Silent
	}
	a.Generation = binary.BigEndian.Uint64(b[1:])
	a.Seen, _ = netip.AddrFromSlice(b[answerSize:][:b[answerSize-1]])
	return a, true
}
