package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// An exchange repeats a message until it is confirmed, or a question until it is answered. It has the
// format of [peer.Client], followed by its age and the payload. All copies have the same number. Once the
// member has a question, the copies have only the number.
type exchange struct {
	*Service
	kind    link.Kind
	topic   string
	to      swim.ID
	payload []byte

	number      uint64
	began       time.Time
	resendAfter time.Duration // until it is sent again
	// streamTime is for how long the stream of a message that does not fit into a datagram may stall.
	streamTime time.Duration
	answers    chan peer.Reply
	silent     int   // how many datagrams in a row were not answered
	isHeld     bool  // the member has the question
	isLarge    bool  // the answer, which comes over a stream
	isOurs     bool  // the member is this node
	unanswered int   // copies
	refusal    error // of one copy, while others may still arrive
	roundTrip  time.Duration
	deadline   time.Time
}

// startTime is how long we wait for the owner of another node to call [Service.Receive], as its program
// may have just started.
const startTime = 2 * time.Second

const (
	maxResendAfter  = time.Second / 5 // between two copies of a message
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
		streamTime: firstStreamTime, answers: make(chan peer.Reply, 2),
	}
	x.deadline, _ = ctx.Deadline()
	if err := x.checkTopics(ctx); err != nil {
		return nil, err
	}
	if kind == link.KindQuestion && (topic != "" || x.takesDeadlines(ctx)) {
		x.kind = link.KindTimed
		defer x.end()
	}
	if kind == link.KindQuestion && ctx.Err() != nil { // without its deadline the member would serve it
		return nil, x.noAnswer(ctx)
	}
	x.began = time.Now()
	x.number = d.requests.Expect(to, x.answers)
	defer d.requests.Forget(x.number)
	for err = errAgain; errors.Is(err, errAgain); {
		if err = x.send(ctx); err == nil {
			answer, err = x.wait(ctx)
		}
	}
	return answer, err
}

// theirs returns the features of the member, after asking it if need be.
func (x *exchange) theirs(ctx context.Context) (feature.Set, error) {
	theirs, err := x.cfg.Features.Of(ctx, x.to)
	if err != nil {
		_ = x.env.Do(func() { x.isOurs = x.to == x.core.Self().ID }) // send reports a closed node
	}
	if x.isOurs {
		return feature.Ours, nil
	}
	return theirs, err
}

// takesDeadlines reports whether the member is known to take timed questions.
func (x *exchange) takesDeadlines(ctx context.Context) bool {
	theirs, _ := x.theirs(ctx)
	return theirs.Has(feature.Deadlines)
}

// checkTopics returns an error if the message has a topic, and the member cannot have any.
func (x *exchange) checkTopics(ctx context.Context) error {
	for x.topic != "" {
		switch theirs, err := x.theirs(ctx); {
		case errors.Is(err, errAgain):
		case err != nil && ctx.Err() != nil:
			return x.noAnswer(ctx)
		case err == nil && !theirs.Has(feature.Topics):
			return fmt.Errorf("%w: %v is of an older version", ErrNoTopic, x.to.Addr())
		default:
			return err
		}
	}
	return nil
}

// end tells the member that we no longer wait.
func (x *exchange) end() {
	if x.isOurs {
		_ = x.env.Do(func() { x.history.end(messageNumber{x.to.Addr(), x.number}) })
		return
	}
	x.receipts.add(x.to, x.number)
}

// timeLeft returns the time until the deadline, rounded up, or 0 if there is none.
func (x *exchange) timeLeft() time.Duration {
	if x.deadline.IsZero() {
		return 0
	}
	return min(max(time.Until(x.deadline), 1), loop.Century) + time.Millisecond - 1
}

// unsent returns the payload, unless the member has it.
func (x *exchange) unsent() []byte {
	if x.isHeld {
		return nil
	}
	return x.payload
}

// send sends the message in a datagram if it fits, and over a stream if not, or if two datagrams were
// not answered.
func (x *exchange) send(ctx context.Context) error {
	var request []byte
	var datagram, stream bool
	err := x.env.DoErr(func() (err error) {
		if request, err = x.open(); request == nil {
			return err
		}
		datagram = !x.isLarge && len(request)+len(x.unsent()) <= x.core.Config().MaxPacket
		stream = !datagram || x.silent >= 2 && x.requests.Streams() != nil
		if datagram {
			x.unanswered++
			x.requests.Datagrams().Send(x.to, link.ChannelMessages, append(request, x.unsent()...))
		}
		return nil
	})
	if !stream {
		return err
	}
	x.unanswered++
	most := x.resendAfter
	if !datagram {
		most = x.streamTime
	}
	buffered := time.Duration(len(x.unsent())/link.MinRate) * time.Second // its progress cannot be seen
	question := link.Question{Head: request, Payload: x.unsent(), Opening: most, Silence: most + buffered}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer x.endIfDown(ctx, cancel).Stop()
	err = x.requests.Streams().Ask(ctx, x.to, question, func(m link.Message) error {
		if m.Kind != link.KindDone || len(m.Body) < outcomeSize {
			return link.ErrMessage
		}
		select {
		case x.answers <- peer.Reply{From: m.From, Body: m.Body[8:], ByStream: true}:
		default: // datagrams brought answers meanwhile
		}
		return nil
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if err != nil && !datagram {
		x.streamTime = min(2*x.streamTime, time.Minute)
	}
	return nil // after any other error the message is sent again
}

// endIfDown cancels a stream soon after its member is gone. The answer of one that has left may still be on
// its way.
func (x *exchange) endIfDown(ctx context.Context, cancel func()) *time.Timer {
	return time.AfterFunc(maxResendAfter, func() {
		x.env.DoIfOpen(func() {
			if m, _ := x.core.Member(x.to.Addr()); m.ID != x.to || m.State == swim.Down {
				cancel()
			}
		})
		if ctx.Err() == nil {
			x.endIfDown(ctx, cancel)
		}
	})
}

// open returns the next copy up to its payload. It delivers a message to ourselves at once, and returns
// nil. The loop calls it.
func (x *exchange) open() (request []byte, err error) {
	r := x.requests
	self := x.core.Self().ID
	isOurs := x.to == self && !x.cfg.Loop.Wire().Foreign()
	if err := r.MayAsk(x.to); err != nil && !isOurs {
		if x.resendAfter != 0 { // a copy was sent
			err = fmt.Errorf("%w (%w: the message may have arrived)", err, ErrUnconfirmed)
		}
		return nil, err
	}
	x.roundTrip = x.core.Config().RoundTrip
	x.resendAfter = cmp.Or(x.resendAfter, max(x.roundTrip/8, time.Millisecond))
	kind, rest := link.KindAgain, []byte(nil)
	if !x.isHeld {
		kind, rest = userMessage{kind: x.kind, topic: x.topic, age: time.Since(x.began), left: x.timeLeft()}.head()
	}
	if isOurs {
		x.unanswered++
		answer, err := x.accept(kind, self, x.number, append(rest, x.unsent()...), path{room: anyRoom})
		x.reply(self, answer)
		return nil, err
	}
	return r.AppendRequest(link.AppendMessage(nil, kind, self, x.to), x.to, x.number, rest), nil
}

// wait waits for the answer. The error is errAgain if the message is to be sent again.
func (x *exchange) wait(ctx context.Context) ([]byte, error) {
	again := time.NewTimer(x.resendAfter)
	defer again.Stop()
	for {
		select {
		case r := <-x.answers:
			if !r.ByStream {
				x.silent = 0
			}
			x.unanswered--
			switch result, answer := readOutcome(r.Body); {
			case result == outcomeWaits:
				x.isHeld, x.refusal = true, nil
			case result == outcomeLarge && !x.isLarge:
				x.isHeld, x.isLarge, x.refusal = true, true, nil
				return nil, errAgain
			case result == outcomeForgotten && x.refusal != nil:
				return nil, x.refusal
			case result == outcomeGone:
				return nil, fmt.Errorf("%w (%w: an earlier copy may have arrived)", result.err(x.to), ErrUnconfirmed)
			case result == outcomeLarge, result == outcomeLater:
			case result == outcomeUnwanted && time.Since(x.began) < startTime:
			case result.isRefusal() && x.isHeld: // of an earlier copy
			case result.isRefusal() && x.unanswered > 0:
				x.refusal = result.err(x.to)
				again.Reset(x.roundTrip)
			default:
				if result == outcomeAnswered {
					return readAnswer(x.to, answer)
				}
				return nil, result.err(x.to)
			}
		case <-again.C:
			x.isHeld = x.isHeld || x.refusal != nil // no copy is on its way now, so ask whether one was taken
			x.silent++
			x.resendAfter = min(2*x.resendAfter, maxResendAfter)
			return nil, errAgain
		case <-ctx.Done():
			return nil, x.noAnswer(ctx)
		case <-x.env.Context().Done():
			return nil, loop.ErrClosed
		}
	}
}

// noAnswer returns the error for a context that has ended.
func (x *exchange) noAnswer(ctx context.Context) error {
	return fmt.Errorf("selkie: no answer from %v: %w", x.to.Addr(), context.Cause(ctx))
}
