package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// This file sends and repeats the message of an exchange. Each transmission is called a copy.

// unsent returns the payload, or nil once retransmissions no longer need to carry it.
func (x *exchange) unsent() []byte {
	if x.stage != delivering {
		return nil
	}
	return x.payload
}

// send sends the message in a datagram if it fits, and over a stream if not, or if datagrams may be
// blocked.
func (x *exchange) send(ctx context.Context) error {
	request, err := x.sendIfSmall(ctx)
	if request == nil {
		return err
	}
	turn := x.turns.take(x.to.Addr(), x.deadline)
	isStreamLost := false
	defer func() { x.turns.end(turn, isStreamLost) }()
	if turn.granted != nil {
		err = x.await(ctx, turn)
		if err != nil {
			return err
		}
		request, err = x.sendIfSmall(ctx) // The times in the request have changed.
		if request == nil {
			return err
		}
	}
	err = x.ask(ctx, x.question(request, x.unsent(), x.streamTime))
	isStreamLost = err != nil
	if errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if err != nil {
		x.streamTime = min(2*x.streamTime, time.Minute)
	}
	return nil // After any other error, the message is sent again.
}

// sendIfSmall sends the next copy if it fits into a datagram. Otherwise it returns that copy's
// header.
func (x *exchange) sendIfSmall(ctx context.Context) (request []byte, err error) {
	err = x.env.DoQuietly(func() (err error) {
		request, err = x.open()
		if request != nil && x.stage != fetching && len(request)+len(x.unsent()) <= x.core.Config().MaxPacket {
			x.sendSmall(ctx, request)
			request = nil
		}
		return err
	})
	return request, err
}

// await waits for a turn to use a stream, unless the member is gone first. Meanwhile it reminds the
// member to keep our answer.
func (x *exchange) await(ctx context.Context, t *turn) error {
	reminders := time.NewTicker(quietTime / 2)
	defer reminders.Stop()
	for {
		select {
		case <-t.granted:
			return nil
		case <-ctx.Done():
			return x.noAnswer(ctx)
		case <-x.env.Context().Done():
			return loop.ErrClosed
		case <-reminders.C:
		}
		err := x.env.DoQuietly(func() error {
			request, err := x.open()
			if request != nil && x.stage == fetching {
				x.client.Datagrams().Send(x.to, link.ChannelMessages, request)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
}

// sendSmall sends a copy in a datagram, and perhaps another over a stream. That runs in the
// background, because on a lossy path it can take longer than many datagrams. The loop calls it.
func (x *exchange) sendSmall(ctx context.Context, request []byte) {
	message := slices.Concat(request, x.unsent())
	triesStream := x.mayBeBlocked() && !x.isStreaming.Load()
	x.countCopy()
	x.sent = time.Now()
	x.client.Datagrams().Send(x.to, link.ChannelMessages, message)
	if !triesStream {
		return
	}
	question := x.question(message, nil, max(x.resendAfter, x.client.RoundTrips().StreamTime(x.to)))
	x.isStreaming.Store(true)
	x.env.Go(func() {
		defer x.isStreaming.Store(false)
		_ = x.ask(ctx, question) // After an error, the message is sent again.
	})
}

// mayBeBlocked reports whether so many datagrams were not answered that a stream has the better
// chance. If other datagrams are answered, a full queue is the likelier cause, to which a stream
// would only add.
func (x *exchange) mayBeBlocked() bool {
	return x.client.HasSecondWay() && x.silentPauses >= 2 && (x.unanswered >= 4 || !x.client.Repeats().AnswersDatagrams(x.to))
}

// countCopy counts a transmission.
func (x *exchange) countCopy() {
	x.expectsReply = true
	x.copies++
	x.unanswered++
}

// question prepares a transmission over a stream. timeout limits both opening the stream and any
// later stall.
func (x *exchange) question(head, payload []byte, timeout time.Duration) link.Question {
	x.countCopy()
	return link.Question{Head: head, Payload: payload, Opening: timeout, Silence: timeout, HasData: x.stage != fetching}
}

// ask sends a copy over a stream. Any goroutine but the loop may call it.
func (x *exchange) ask(ctx context.Context, question link.Question) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer x.endIfDown(ctx, cancel).Stop()
	return x.client.Streams().Ask(ctx, x.to, question, func(m link.Message) error {
		if m.Kind != link.KindDone || len(m.Body) < outcomeSize {
			return link.ErrMessage
		}
		for {
			select {
			case x.answers <- peer.Reply{From: m.From, Body: m.Body[8:], ByStream: true}:
				return nil
			default:
			}
			select {
			case <-x.answers: // Datagrams have brought replies meanwhile, which are cheaper to ask for again.
			default:
			}
		}
	})
}

// endIfDown cancels a stream soon after its member is down or replaced. A member that has left may
// still be answering.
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

// checkMember returns an error if the member can no longer answer. The loop calls it.
func (x *exchange) checkMember() error {
	err := x.client.MayAsk(x.to)
	if err != nil && x.copies > 0 {
		return fmt.Errorf("%w (%w: the message may have arrived)", err, ErrUnconfirmed)
	}
	return err
}

// open returns the next copy up to its payload. It delivers a message to ourselves at once, and
// returns nil. The loop calls it.
func (x *exchange) open() (request []byte, err error) {
	r := x.client
	self := x.core.Self().ID
	x.isOurs = x.to == self && !x.cfg.Loop.Wire().Foreign()
	if err := x.checkMember(); err != nil && !x.isOurs {
		return nil, err
	}
	x.roundTrip = x.core.Config().RoundTrip
	if x.copies == 0 {
		x.began = time.Now()
		x.firstPause = r.RoundTrips().RetryAfter(x.to)
		x.resendAfter = x.firstPause
	}
	kind, rest := link.KindAgain, []byte(nil)
	if x.stage == delivering {
		kind, rest = userMessage{kind: x.kind, topic: x.topic, age: time.Since(x.began), left: x.timeLeft()}.head()
	}
	if x.isOurs {
		x.countCopy()
		answer, err := x.accept(kind, self, x.number, append(rest, x.unsent()...), arrival{room: anyRoom})
		x.reply(self, answer)
		return nil, err
	}
	return r.AppendRequest(link.AppendMessage(nil, kind, self, x.to), x.to, x.number, rest), nil
}
