package delivery

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A userMessage is a message or request of the application. It follows the header of [peer.Client]:
//
//	payload            age | payload
//	timed              age | time left | payload
//	topic              length u8, name | kind u8 | as a payload, or as timed
type userMessage struct {
	kind      link.Kind // The kind is never link.KindTopic, which only wraps another kind.
	topic     string
	age, left time.Duration
	payload   []byte
}

const maxTopicHead = 1 + maxTopicName + 1

// MaxOverhead is the maximum number of bytes in a message body besides the payload.
const MaxOverhead = peer.MaxRequestHead + maxTopicHead + 2*maxAge

// maxHead returns the most bytes that appendHead appends for a topic.
func maxHead(topic string) int {
	if topic == "" {
		return 2 * maxAge
	}
	return 1 + len(topic) + 1 + 2*maxAge
}

// appendHead returns the message's kind on the wire, and appends its encoding up to the payload.
func (l *userMessage) appendHead(b []byte) (link.Kind, []byte) {
	kind := l.kind
	if l.topic != "" {
		kind = link.KindTopic
		b = append(append(append(b, byte(len(l.topic))), l.topic...), byte(l.kind))
	}
	b = appendAge(b, l.age)
	if l.kind == link.KindTimed {
		b = appendAge(b, l.left)
	}
	return kind, b
}

// readUserMessage decodes what follows the header of a request. The payload points into rest.
func readUserMessage(kind link.Kind, rest []byte) (l userMessage, ok bool) {
	l.kind = kind
	if kind == link.KindTopic {
		name, inner, _ := link.CutShort(rest)
		if len(name) == 0 || len(inner) == 0 {
			return l, false
		}
		l.topic = string(name)
		l.kind = link.Kind(inner[0])
		rest = inner[1:]
	}
	if l.kind != link.KindPayload && l.kind != link.KindTimed {
		return l, false
	}
	l.age, l.payload, ok = readAge(rest)
	if ok && l.kind == link.KindTimed {
		l.left, l.payload, ok = readAge(l.payload)
	}
	return l, ok
}

// appendAge appends how long ago a message was first sent, in milliseconds.
func appendAge(b []byte, age time.Duration) []byte {
	return binary.AppendUvarint(b, uint64(min(age.Milliseconds(), math.MaxUint32)))
}

// maxAge is the most bytes of an age.
const maxAge = binary.MaxVarintLen32

// readAge reads an age from the start of b.
func readAge(b []byte) (age time.Duration, rest []byte, ok bool) {
	ms, n := binary.Uvarint(b)
	if n <= 0 || ms > math.MaxUint32 {
		return 0, nil, false
	}
	return time.Duration(ms) * time.Millisecond, b[n:], true
}

// An outcome is the result of a message or request at its receiver. Its encoding is
//
//	number 8 | outcome 1 | answer
type outcome uint8

const (
	outcomeTaken     outcome = iota // the message waits for the owner, or was received
	outcomeWaits                    // the request waits for the owner, or for its answer
	outcomeAnswered                 // the answer follows
	outcomeLarge                    // there is an answer, to be asked for over a stream
	outcomeForgotten                // the request may have been answered, but the answer was forgotten
	outcomeFull                     // too many wait for the owner
	outcomeTooBig                   // for the receiver
	outcomeUnwanted                 // The application does not call Receive.
	outcomeGone                     // the receiver has another generation
	outcomeLater                    // the receiver waits for the name and tags of the sender; try again
	_                               // This number is not used.
	outcomeNoTopic
	numOutcomes
)

const outcomeSize = 8 + 1

// anyRoom is how much room a stream has for an answer.
const anyRoom = math.MaxInt

// encodeOutcome returns the encoding of an outcome, up to its answer.
func encodeOutcome(number uint64, result outcome) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, outcomeSize), number), byte(result))
}

// readOutcome parses an outcome without its number.
func readOutcome(b []byte) (result outcome, answer []byte) {
	if len(b) == 0 {
		return numOutcomes, nil
	}
	return outcome(b[0]), b[1:]
}

// isRefusal reports whether the receiver refused a copy without remembering it, and so may still
// accept another copy.
func (o outcome) isRefusal() bool {
	return o == outcomeFull || o == outcomeUnwanted || o == outcomeNoTopic
}

// err returns the error for the sender.
func (o outcome) err(to swim.ID) error {
	switch o {
	case outcomeTaken:
		return nil
	case outcomeForgotten:
		return &outcomeError{to, "it does not know any more whether it answered this", ErrUnconfirmed}
	case outcomeFull:
		return &outcomeError{to, "too many messages wait for it", swim.ErrFull}
	case outcomeTooBig:
		return &outcomeError{to, "it takes only smaller messages", swim.ErrTooBig}
	case outcomeUnwanted:
		return &outcomeError{to, "it takes no messages", errors.ErrUnsupported}
	case outcomeNoTopic:
		return fmt.Errorf("%w: %v", ErrNoTopic, to.Addr())
	case outcomeGone:
		return fmt.Errorf("%w: %v", peer.ErrNotMember, to)
	}
	return link.ErrMessage
}

// A RefusedError is the answer of [Request.Refuse]. The public type RefusedError has the same
// fields.
type RefusedError struct {
	By     swim.ID
	Reason string
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("selkie: refused by %v: %s", e.By.Addr(), e.Reason)
}

// An outcomeError says why a node did not take a message. It hides the text of its cause, which
// refers to packets.
type outcomeError struct {
	by    swim.ID
	why   string
	cause error
}

func (e *outcomeError) Error() string { return (&RefusedError{e.by, e.why}).Error() }

func (e *outcomeError) Unwrap() error { return e.cause }
