package delivery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// An exchange repeats a message until it is confirmed, or a question until it is answered. It has
// the format of [peer.Client], followed by its age and the payload. All copies have the same
// number. Once the member has a question, the copies have only the number.
type exchange struct {
	*Service
	kind    link.Kind
	topic   string
	to      swim.ID
	payload []byte
	// isOurs says that the member is this node.
	isOurs   bool
	deadline time.Time // The deadline is zero if the caller has none.

	number  uint64
	answers chan peer.Reply
	stage   stage
	// refusal is the member's reason for refusing one copy. It becomes the result unless another
	// copy, which is still on its way, was accepted.
	refusal error

	copies       int // This many copies were sent.
	unanswered   int // This many copies have had no reply.
	hasReply     bool
	expectsReply bool        // The latest copy should get a reply, and has had none.
	silentPauses int         // This many pauses in a row have passed without a datagram from the member.
	isStreaming  atomic.Bool // A small copy is on its way over a stream.

	began       time.Time
	sent        time.Time     // The latest datagram left at this time, which is zero before the first.
	resendAfter time.Duration // The next copy follows after this pause.
	// firstPause is the member's estimated retry time when the exchange began. Under packet loss,
	// the late answers to other exchanges raise that estimate, which must not stretch the pauses of
	// this one.
	firstPause time.Duration
	// streamTime is for how long the stream of a message that does not fit into a datagram may
	// stall.
	streamTime time.Duration
	roundTrip  time.Duration // This is the round-trip time from the protocol's configuration.
}

// A stage says what the copies of an exchange are for. An exchange never returns to an earlier one.
type stage uint8

const (
	// delivering copies carry the payload.
	delivering stage = iota
	// polling copies have only the number, and ask what has become of the payload.
	polling
	// fetching copies have only the number too, and travel over a stream because the answer is
	// large.
	fetching
)

func (x *exchange) advance(to stage) { x.stage = max(x.stage, to) }

// startTime is how long we wait for the owner of another node to call [Service.Receive], as its
// program may have just started.
const startTime = 2 * time.Second

const (
	maxResendAfter  = time.Second / 5 // the longest pause between two copies on a short path
	firstStreamTime = 10 * time.Second
)

// errAgain means that the message must be sent again.
var errAgain = peer.ErrNoReply

// exchange sends a message or question until there is an answer.
func (d *Service) exchange(ctx context.Context, kind link.Kind, topic string, to swim.ID, payload []byte) (answer []byte, err error) {
	if len(payload) > d.maxMessage {
		return nil, &link.SizeError{What: "the message has", Size: len(payload), Limit: d.maxMessage}
	}
	x := &exchange{
		Service: d, kind: kind, topic: topic, to: to, payload: payload,
		streamTime: firstStreamTime, answers: make(chan peer.Reply, 3),
	}
	x.deadline, _ = ctx.Deadline()
	if x.kind == link.KindTimed {
		defer x.end()
	}
	x.number = d.client.Expect(to, x.answers)
	defer d.client.Forget(x.number)
	for err = errAgain; errors.Is(err, errAgain); {
		err = x.send(ctx)
		if err == nil {
			answer, err = x.wait(ctx)
		}
	}
	return answer, err
}

// end tells the member that we no longer wait.
func (x *exchange) end() {
	if x.isOurs {
		_ = x.env.Do(func() { x.history.end(messageNumber{x.to.Addr(), x.number}) })
		return
	}
	if x.copies > 0 {
		x.receipts.add(x.to, x.number)
	}
}

// timeLeft returns the time until the deadline, rounded up, or 0 if there is none.
func (x *exchange) timeLeft() time.Duration {
	if x.deadline.IsZero() {
		return 0
	}
	return min(max(time.Until(x.deadline), 1), loop.Century) + time.Millisecond - 1
}

// wait waits for the answer. The error is errAgain if the message is to be sent again.
func (x *exchange) wait(ctx context.Context) ([]byte, error) {
	again := time.NewTimer(x.resendAfter)
	defer again.Stop()
	for {
		select {
		case r := <-x.answers:
			answer, isOver, err := x.take(r, again)
			if isOver {
				return answer, err
			}
		case <-again.C:
			more, err := x.timeOut()
			if err != nil {
				return nil, err
			}
			again.Reset(more)
		case <-ctx.Done():
			return nil, x.noAnswer(ctx)
		case <-x.env.Context().Done():
			return nil, loop.ErrClosed
		}
	}
}

// take handles a reply, and reports whether it ends the wait.
func (x *exchange) take(r peer.Reply, again *time.Timer) (answer []byte, isOver bool, err error) {
	result, answer := readOutcome(r.Body)
	x.noteReply(r)
	switch {
	case result == outcomeWaits:
		x.advance(polling)
		x.refusal = nil
	case result == outcomeLarge && x.stage != fetching:
		x.advance(fetching)
		x.refusal = nil
		return nil, true, errAgain
	case result == outcomeForgotten && x.refusal != nil:
		return nil, true, x.refusal
	case result == outcomeGone:
		return nil, true, fmt.Errorf("%w (%w: an earlier copy may have arrived)", result.err(x.to), ErrUnconfirmed)
	case result == outcomeLarge, result == outcomeLater:
	case result == outcomeUnwanted && time.Since(x.began) < startTime:
	case result.isRefusal() && x.stage != delivering: // The member has accepted another copy.
	case result.isRefusal() && x.unanswered > 0:
		x.refusal = result.err(x.to)
		again.Reset(max(x.roundTrip, x.resendAfter))
	case result == outcomeAnswered:
		answer, err = readAnswer(x.to, answer)
		return answer, true, err
	default:
		return nil, true, result.err(x.to)
	}
	return nil, false, nil
}

// noteReply feeds a reply's latency into the round-trip estimate and the retry budget.
func (x *exchange) noteReply(r peer.Reply) {
	if !r.ByStream {
		if !x.hasReply && !x.sent.IsZero() {
			x.client.RoundTrips().Note(x.to, r.At.Sub(x.began), x.copies)
		}
		x.silentPauses = 0
	}
	x.client.Repeats().Answered(x.to, r.At.Sub(x.sent), r.ByStream)
	x.hasReply = true
	x.expectsReply = false
	x.unanswered--
}

// timeOut handles the end of a pause. It returns errAgain, or how much longer to wait.
func (x *exchange) timeOut() (more time.Duration, err error) {
	if more := x.roundTrip - time.Since(x.sent); more > 0 && x.expectsReply && x.client.OnlyTCP() {
		return more, nil // Over a connection, a repeat would only wait behind the first copy.
	}
	x.silentPauses++
	mayRepeat := !x.expectsReply || x.client.Repeats().Allow(x.to)
	if !mayRepeat {
		// Thousands of exchanges may be waiting, so each soon asks less often, and at a random
		// time.
		pause := max(x.firstPause, min(time.Since(x.began)/2, maxResendAfter))
		return pause/2 + rand.N(pause), x.env.DoQuietly(x.checkMember)
	}
	if x.refusal != nil {
		x.advance(polling) // No copy is on its way now, so ask whether one was accepted.
	}
	x.resendAfter = min(2*x.resendAfter, x.longestPause())
	return 0, errAgain
}

// longestPause returns the longest retry interval. A member that has the request must hear from us
// well within quietTime.
func (x *exchange) longestPause() time.Duration {
	if x.stage != delivering {
		return min(max(x.firstPause, maxResendAfter, time.Since(x.began)/8), quietTime/2)
	}
	return max(3*x.firstPause, maxResendAfter)
}

func (x *exchange) noAnswer(ctx context.Context) error {
	return fmt.Errorf("selkie: no answer from %v: %w", x.to.Addr(), context.Cause(ctx))
}
