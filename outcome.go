package selkie

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An outcome is the result of a message or request at its receiver. Its encoding is
//
//	number 8 | outcome 1 | answer
type outcome uint8

const (
	outcomeTaken     outcome = iota // the message waits for the owner, or was received
	outcomeWaits                    // so does the request, and there is no answer yet
	outcomeAnswered                 // the answer follows
	outcomeLarge                    // there is an answer, to be asked for over a stream
	outcomeForgotten                // the request may have been answered, but the answer was forgotten
	outcomeFull                     // too many wait for the owner
	outcomeTooBig                   // for the receiver
	outcomeUnwanted                 // the owner has never received any
	outcomeGone                     // the receiver has another generation
	outcomeLater                    // the receiver waits for the name and tags of the sender, who is to try again
	numOutcomes
)

const outcomeSize = 8 + 1

// anyRoom is how much room a stream has for an answer.
const anyRoom = math.MaxInt

// appendOutcome appends the encoding of an outcome. If there is no room for the answer, the outcome
// only announces it.
func appendOutcome(number uint64, became outcome, answer []byte, room int) []byte {
	if outcomeSize+len(answer) > room {
		became, answer = outcomeLarge, nil
	}
	b := binary.BigEndian.AppendUint64(make([]byte, 0, outcomeSize+len(answer)), number)
	return append(append(b, byte(became)), answer...)
}

// readOutcome reads what follows the number.
func readOutcome(b []byte) (became outcome, answer []byte) {
	if len(b) == 0 {
		return numOutcomes, nil
	}
	return outcome(b[0]), b[1:]
}

// err returns the error for the sender.
func (o outcome) err(to ID) error {
	switch o {
	case outcomeTaken:
		return nil
	case outcomeForgotten:
		return &refusedError{to, "it does not know any more whether it answered this", nil}
	case outcomeFull:
		return &refusedError{to, "too many messages wait for it", swim.ErrFull}
	case outcomeTooBig:
		return &refusedError{to, "it takes only smaller messages", swim.ErrTooBig}
	case outcomeUnwanted:
		return &refusedError{to, "it takes no messages", errors.ErrUnsupported}
	case outcomeGone:
		return fmt.Errorf("%w: %v", ErrNotMember, to)
	}
	return errMessage
}

// A refusedError has the reason why a member refused a message. The text of its cause is about
// packets, so it has one of its own.
type refusedError struct {
	by    ID
	why   string
	cause error // or nil
}

func (e *refusedError) Error() string {
	return fmt.Sprintf("selkie: refused by %v: %s", e.by.Addr(), e.why)
}

func (e *refusedError) Unwrap() error { return e.cause }

// appendAge appends how long ago a message was first sent, in milliseconds.
func appendAge(b []byte, age time.Duration) []byte {
	return binary.AppendUvarint(b, uint64(min(age.Milliseconds(), math.MaxUint32)))
}

// maxAge is the most bytes of an age.
const maxAge = binary.MaxVarintLen32

// readAge cuts off what appendAge wrote.
func readAge(b []byte) (age time.Duration, rest []byte, ok bool) {
	ms, n := binary.Uvarint(b)
	if n <= 0 || ms > math.MaxUint32 {
		return 0, nil, false
	}
	return time.Duration(ms) * time.Millisecond, b[n:], true
}
