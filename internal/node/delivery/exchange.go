package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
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
	// firstPause is the member's estimate when the exchange began. Under packet loss, the late answers to other
	// exchanges raise that estimate, which must not stretch the pauses of this one.
	firstPause time.Duration
	// streamTime is for how long the stream of a message that does not fit into a datagram may stall.
	streamTime time.Duration
	answers    chan peer.Reply
	silent     int          // how many datagrams in a row were not answered
	isHeld     bool         // the member has the question
	isLarge    bool         // the answer, which comes over a stream
	isOurs     bool         // the member is this node
	unanswered int          // copies
	refusal    error        // of one copy, while others may still arrive
	copies     int          // that were sent
	isHeard    bool         // some copy was answered
	repeat     *pace.Flight // of the latest copy, if that is a repeat in a datagram
	roundTrip  time.Duration
	deadline   time.Time
}

// startTime is how long we wait for the owner of another node to call [Service.Receive], as its program
// may have just started.
const startTime = 2 * time.Second

const (
	maxResendAfter  = time.Second / 5 // between two copies of a message, on a short path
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
		x.repeat.End()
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
// not answered. A repeat for which the budget has no room is left out.
func (x *exchange) send(ctx context.Context) error {
	var request []byte
	var fits bool
	err := x.env.DoErr(func() (err error) {
		if request, err = x.open(); request == nil {
			return err
		}
		if fits = !x.isLarge && len(request)+len(x.unsent()) <= x.core.Config().MaxPacket; fits && x.mayRepeat() {
			x.count()
			x.requests.Datagrams().Send(x.to, link.ChannelMessages, append(request, x.unsent()...))
		}
		return nil
	})
	switch {
	case request == nil:
	case !fits:
		return x.sendLarge(ctx, request)
	case x.silent >= 2 && x.requests.Streams() != nil:
		x.repeat.End() // its room goes to the stream, which has the better chance by now
		if flight, ok := x.requests.Budget().TryAcquire(x.transmission(pace.MessageRepeat, true)); ok {
			timeout := max(x.resendAfter, x.requests.RoundTrips().StreamTime(x.to))
			_ = x.ask(ctx, request, flight, timeout) // after an error the message is sent again
		}
	}
	return err
}

func (x *exchange) count() { x.copies, x.unanswered = x.copies+1, x.unanswered+1 }

func (x *exchange) transmission(class pace.Class, isStream bool) pace.Transmission {
	return pace.Transmission{To: x.to, Class: class, Bytes: len(x.unsent()), IsStream: isStream, IsRepeat: x.copies > 0}
}

// mayRepeat reports whether a copy may leave in a datagram. The first one always does, and so do those that only keep
// a question open, which the member would otherwise forget.
func (x *exchange) mayRepeat() (ok bool) {
	if x.copies == 0 || x.isHeld {
		return true
	}
	x.repeat, ok = x.requests.Budget().TryAcquire(x.transmission(pace.MessageRepeat, false))
	return ok
}

// sendLarge sends a copy that needs a stream, as soon as the budget has room for it. The question for a large answer
// does not wait, because the member keeps that only for a caller that goes on asking.
func (x *exchange) sendLarge(ctx context.Context, request []byte) (err error) {
	var flight *pace.Flight
	if !x.isHeld {
		if flight, request, err = x.awaitBudget(ctx, request); flight == nil {
			return err
		}
	}
	err = x.ask(ctx, request, flight, x.streamTime)
	if errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if err != nil {
		x.streamTime = min(2*x.streamTime, time.Minute)
	}
	return nil // after any other error the message is sent again
}

// awaitBudget returns a flight for a stream, and the request with its times brought up to date. Without a flight and
// an error, the context has ended or the member is gone, which the next steps report.
func (x *exchange) awaitBudget(ctx context.Context, request []byte) (*pace.Flight, []byte, error) {
	budget := x.requests.Budget()
	flight, ok := budget.TryAcquire(x.transmission(pace.Message, true))
	if ok {
		return flight, request, nil
	}
	ctx, cancel := x.env.UntilClosed(ctx)
	defer cancel()
	defer x.endIfDown(ctx, cancel).Stop()
	flight, _ = budget.Acquire(ctx, x.transmission(pace.Message, true))
	if flight == nil {
		return nil, nil, nil
	}
	if x.copies == 0 {
		x.began = time.Now()
	}
	err := x.env.DoErr(func() (err error) {
		request, err = x.open()
		return err
	})
	if request == nil || err != nil {
		flight.End()
		return nil, nil, err
	}
	return flight, request, nil
}

// ask sends a copy over a stream, which may fail to open or stall for the timeout, and ends its flight.
func (x *exchange) ask(ctx context.Context, request []byte, flight *pace.Flight, timeout time.Duration) error {
	defer flight.End()
	x.count()
	question := link.Question{Head: request, Payload: x.unsent(), Opening: timeout, Silence: timeout, Flight: flight}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer x.endIfDown(ctx, cancel).Stop()
	return x.requests.Streams().Ask(ctx, x.to, question, func(m link.Message) error {
		if m.Kind != link.KindDone || len(m.Body) < outcomeSize {
			return link.ErrMessage
		}
		select {
		case x.answers <- peer.Reply{From: m.From, Body: m.Body[8:], ByStream: true}:
		default: // datagrams brought answers meanwhile
		}
		return nil
	})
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
		if x.copies > 0 {
			err = fmt.Errorf("%w (%w: the message may have arrived)", err, ErrUnconfirmed)
		}
		return nil, err
	}
	x.roundTrip = x.core.Config().RoundTrip
	if x.resendAfter == 0 {
		x.firstPause = r.RoundTrips().RetryAfter(x.to)
		x.resendAfter = x.firstPause
	}
	kind, rest := link.KindAgain, []byte(nil)
	if !x.isHeld {
		kind, rest = userMessage{kind: x.kind, topic: x.topic, age: time.Since(x.began), left: x.timeLeft()}.head()
	}
	if isOurs {
		x.count()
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
			result, answer := readOutcome(r.Body)
			if !x.isHeard && !r.ByStream && result != outcomeWaits {
				x.requests.RoundTrips().NoteBound(x.to, r.At.Sub(x.began), x.copies)
			}
			x.isHeard = true
			switch {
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
				again.Reset(max(x.roundTrip, x.resendAfter))
			default:
				if result == outcomeAnswered {
					return readAnswer(x.to, answer)
				}
				return nil, result.err(x.to)
			}
		case <-again.C:
			x.isHeld = x.isHeld || x.refusal != nil // no copy is on its way now, so ask whether one was taken
			x.silent++
			x.resendAfter = min(2*x.resendAfter, x.longestPause())
			return nil, errAgain
		case <-ctx.Done():
			return nil, x.noAnswer(ctx)
		case <-x.env.Context().Done():
			return nil, loop.ErrClosed
		}
	}
}

// longestPause returns the most time between two copies. A member that has the question must hear from us well within
// its quietTime.
func (x *exchange) longestPause() time.Duration {
	if x.isHeld {
		return min(max(x.firstPause, maxResendAfter), quietTime/2)
	}
	return max(3*x.firstPause, maxResendAfter)
}

// noAnswer returns the error for a context that has ended.
func (x *exchange) noAnswer(ctx context.Context) error {
	return fmt.Errorf("selkie: no answer from %v: %w", x.to.Addr(), context.Cause(ctx))
}
