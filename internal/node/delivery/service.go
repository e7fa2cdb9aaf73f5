package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// Service delivers messages between the application and other members.
type Service struct {
	env        *loop.Env
	core       loop.Records
	client     *peer.Client
	cfg        Config
	maxMessage int // bytes
	queues     *queues
	history    *history // of messages and requests to us
	receipts   receipts
	turns      turns
	broadcasts broadcasts

	acknowledgements acknowledgements
	hasHandedOver    bool // Leave was called, and no longer waits for answers.
}

// A Config configures a service.
type Config struct {
	Loop       *loop.Loop // The loop must already have its core.
	Client     *peer.Client
	Self       *identity.Self
	MaxMessage int // A payload has at most this many bytes.
	InboxSize  int // An inbox holds this many broadcasts, and as many other messages.

	// AddBroadcast queues an item for all other members. Any goroutine calls it.
	AddBroadcast func(topic string, item []byte) error
	// IsHeldBack reports whether a new member is still hidden from the application. Publish updates
	// the member list that the application sees. Both are called on the loop.
	IsHeldBack func(swim.Addr) bool
	Publish    func()
	// Hurry shortens the time for which a member is hidden, because its message is waiting. It is
	// called on the loop.
	Hurry func(swim.Addr)
	// Inspect takes a request that the node answers itself, and returns false if it is busy. It is
	// called on the loop.
	Inspect func(Message) bool
}

// NewService returns a service that has only the default inbox.
func NewService(cfg Config) *Service {
	l := cfg.Loop
	d := &Service{
		env:        l.Env,
		core:       l.Core(),
		client:     cfg.Client,
		cfg:        cfg,
		maxMessage: cfg.MaxMessage,
		queues:     newQueues(cfg.InboxSize),
		history:    newHistory(l.Clock),
		receipts:   receipts{env: l.Env, client: cfg.Client},
	}
	d.broadcasts = broadcasts{queues: d.queues, wire: l.Wire(), add: cfg.AddBroadcast, maxItem: l.Core().MaxPayload()}
	return d
}

// Inbox returns the inbox of a topic, and creates it if necessary. The empty name stands for the
// default inbox.
func (d *Service) Inbox(topic string) (*Inbox, error) {
	switch {
	case topic == "":
		return d.queues.plain, nil
	case d.broadcasts.wire.Foreign():
		return nil, loop.ErrForeign
	}
	return d.queues.open(topic)
}

// Send sends a payload to a member, and returns when the member has confirmed it.
func (d *Service) Send(ctx context.Context, topic string, to swim.ID, payload []byte) error {
	_, err := d.exchange(ctx, link.KindPayload, topic, to, payload)
	return err
}

// Request sends a question to a member, and returns its answer.
func (d *Service) Request(ctx context.Context, topic string, to swim.ID, question []byte) ([]byte, error) {
	return d.exchange(ctx, link.KindTimed, topic, to, question)
}

// HandleDatagram handles a message or request that came in a datagram, and sends its outcome if
// there is one yet.
func (d *Service) HandleDatagram(m link.Message) error {
	outcome, err := d.deliver(m, arrival{room: d.client.MaxBody()})
	if outcome != nil {
		d.client.Send(link.KindDone, m.From, outcome)
	}
	return err
}

// HandleStream returns the outcome of a message or request that came over a stream. transit is how
// long it took to arrive.
func (d *Service) HandleStream(m link.Message, transit time.Duration) ([]byte, error) {
	return d.deliver(m, arrival{anyRoom, transit})
}

// Due returns when to call Expire.
func (d *Service) Due() swim.Instant { return min(d.history.due(), d.acknowledgements.due()) }

// Expire drops the answers that nobody has asked for in time, and acknowledges the requests whose
// handlers are slow.
func (d *Service) Expire() {
	d.history.expire()
	d.acknowledge()
}

// Lost returns how many messages and how many broadcasts found no room in an inbox.
func (d *Service) Lost() (messages, broadcasts uint64) { return d.queues.lost() }

// Check verifies the invariants of the inboxes and of the message history.
func (d *Service) Check() error { return errors.Join(d.history.check(), d.queues.check()) }

// A Message is a payload received from another member. The public type Message is built from it.
type Message struct {
	Kind    Kind
	From    swim.ID
	Payload []byte
	Request *Request // Request is nil unless the sender waits for an answer.
}

// A Kind is the way in which a message was sent. It has the values of the public type MessageKind.
type Kind uint8

// The kinds of messages.
const (
	KindDirect Kind = iota
	KindBroadcast
	KindRequest
)

type arrival struct {
	room    int           // The answer may have this many bytes.
	transit time.Duration // The message took this long from its first byte to its last.
}

// accept handles a direct message, a request, or a query for the outcome of a request. It returns
// the body of the answer. The first datagram of a request gets no answer yet.
func (d *Service) accept(kind link.Kind, from swim.ID, number uint64, rest []byte, by arrival) ([]byte, error) {
	id := messageNumber{from.Addr(), number}
	result, answer, known := d.history.find(id)
	if !known && kind != link.KindAgain {
		l, ok := readUserMessage(kind, rest)
		if !ok {
			return nil, link.ErrMessage
		}
		if d.history.isNew(l.age) {
			result = d.take(l, from, number, by)
		}
		if result == outcomeWaits && by.room != anyRoom {
			d.acknowledgements = append(d.acknowledgements, acknowledgement{from, number, d.env.Clock().Add(acknowledgeAfter)})
			return nil, nil
		}
	}
	return appendOutcome(number, result, answer, by.room), nil
}

// take queues a new message or request for the owner.
func (d *Service) take(l userMessage, from swim.ID, number uint64, by arrival) outcome {
	m, result := Message{Kind: KindDirect, From: from}, outcomeTaken
	waiting := d.queues.find(l.topic)
	if l.kind != link.KindPayload {
		m.Kind = KindRequest
		result = outcomeWaits
		m.Request = &Request{Service: d, waiting: waiting, from: from, number: number, arrived: time.Now()}
		if l.left > 0 {
			m.Request.deadline = m.Request.arrived.Add(l.left - by.transit)
		}
	}
	switch {
	case waiting == nil:
		return outcomeNoTopic
	case len(l.payload) > d.maxMessage:
		return outcomeTooBig
	case m.Request != nil && d.history.isFull():
		return outcomeFull
	}
	m.Payload = slices.Clip(l.payload)
	if by.room != anyRoom { // The buffer of a datagram is reused, unlike the buffer of a stream.
		m.Payload = bytes.Clone(l.payload)
	}
	if m.Request != nil && l.topic == "" && inspect.IsQuestion(l.payload) {
		if !d.cfg.Inspect(m) {
			return outcomeFull
		}
	} else if refused := waiting.add(m); refused != outcomeTaken {
		return refused
	}
	id := messageNumber{from.Addr(), number}
	d.history.add(id, result, nil)
	d.history.past[id].request = m.Request
	return result
}

// answer remembers and sends the answer to a request.
func (d *Service) answer(to swim.ID, number uint64, answer []byte) {
	d.history.add(messageNumber{to.Addr(), number}, outcomeOwed, answer)
	d.reply(to, appendOutcome(number, outcomeAnswered, answer, d.client.MaxBody()))
}

// reply sends the answer to a message, which may be our own.
func (d *Service) reply(to swim.ID, body []byte) {
	if self := d.core.Self().ID; to == self {
		d.client.HandleReply(link.Message{Kind: link.KindDone, From: self, To: to, Body: body})
		return
	}
	d.client.Send(link.KindDone, to, body)
}

// A Request is the handle through which the application answers an incoming request.
type Request struct {
	*Service
	waiting *Inbox
	from    swim.ID
	number  uint64

	// Only the loop uses the next three fields.
	isAnswered bool
	isAwaited  bool        // The stream that brought the request waits for the answer.
	toStream   chan []byte // The channel passes the outcome to the waiting stream.

	arrived, deadline time.Time
	isAbandoned       atomic.Bool
}

// The first byte of an answer of the owner.
const (
	answerGiven = iota
	answerRefused
	answerBusy = 0xff // Only a question with a deadline gets this answer.
)

// secondTry is how long a handler has to replace an answer that was too large.
const secondTry = 100 * time.Millisecond

// Respond answers the request. On a nil request it returns an error.
func (r *Request) Respond(answer []byte) error { return r.respond(answerGiven, answer) }

// Refuse rejects the request, and sends the reason to the caller. On a nil request it returns an
// error.
func (r *Request) Refuse(reason string) error { return r.respond(answerRefused, []byte(reason)) }

// Deadline returns when the caller stops waiting. It returns false if that is unknown, or the
// request is nil.
func (r *Request) Deadline() (time.Time, bool) {
	if r == nil {
		return time.Time{}, false
	}
	return r.deadline, !r.deadline.IsZero()
}

func (r *Request) respond(kind byte, answer []byte) error {
	if r == nil {
		return errNoRequest
	}
	// Unlike slices.Concat, append does not clear the memory of a large answer before it copies.
	outcome := append(appendOutcome(r.number, outcomeAnswered, []byte{kind}, anyRoom), answer...)
	for {
		retry, err := r.offer(outcome)
		if retry == nil {
			return err
		}
		if retry.wait(r.env.Context()) != nil {
			return loop.ErrClosed
		}
	}
}

// offer stores and sends an encoded answer. If the history has no room for it yet, offer returns
// when to retry.
func (r *Request) offer(outcome []byte) (retry *wakeUp, err error) {
	body := outcome[outcomeSize:] // The body begins with the kind of the answer.
	err = r.env.DoQuietly(func() error {
		most := r.maxMessage
		if r.client.Streams() == nil {
			most = min(most, r.client.MaxBody()-outcomeSize-1)
		}
		switch {
		case r.isAnswered:
			return errAnswered
		case len(body)-1 > most:
			reason := "its answer is too large"
			time.AfterFunc(secondTry, func() { _ = r.respond(answerRefused, []byte(reason[:min(len(reason), most)])) })
			return &link.SizeError{What: "the answer has", Size: len(body) - 1, Limit: most}
		case r.isAbandoned.Load():
			r.isAnswered = true
			return nil
		case !r.history.makeRoom(len(body)):
			retry = new(r.history.wakeUpAt(max(r.history.dueOf(outcomeOwed, askTime), r.env.Clock().Add(time.Millisecond))))
			return nil
		}
		r.isAnswered = true
		if r.isAwaited {
			r.history.add(messageNumber{r.from.Addr(), r.number}, outcomeOwed, body)
			r.toStream <- outcome
			return r.checkPresence()
		}
		r.answer(r.from, r.number, body)
		return r.checkPresence()
	})
	return retry, err
}

// checkPresence returns an error if this node has left or Leave no longer waits for answers, so the
// answer may not arrive.
func (r *Request) checkPresence() error {
	if self := r.core.Self(); r.from != self.ID && (self.State == swim.Left || (r.hasHandedOver && r.cfg.Self.IsLeaving())) {
		return fmt.Errorf("selkie: %w", swim.ErrLeft)
	}
	return nil
}

// readAnswer reads an answer of another node.
func readAnswer(from swim.ID, b []byte) ([]byte, error) {
	switch {
	case len(b) == 0:
	case b[0] == answerGiven:
		return b[1:], nil
	case b[0] == answerBusy:
		return nil, outcomeFull.err(from)
	case b[0] == answerRefused:
		return nil, &RefusedError{from, string(b[1:])}
	}
	return nil, link.ErrMessage
}

var (
	// ErrUnconfirmed means that other members have not confirmed some data, which may still arrive.
	ErrUnconfirmed = errors.New("selkie: not confirmed by other members")
	// ErrNoTopic means that a member has not opened a topic.
	ErrNoTopic = errors.New("selkie: the member does not have the topic")

	errNoRequest = errors.New("selkie: only a request has an answer")
	errAnswered  = errors.New("selkie: the request was answered before")
)

// deliver hands a message to the application, and returns the body of the answer, or nil if there
// is none yet.
func (d *Service) deliver(m link.Message, by arrival) (answer []byte, err error) {
	number, rest, err := d.client.Open(m, d.cfg.IsHeldBack(m.From.Addr()))
	if self := d.core.Self().ID; errors.Is(err, peer.ErrNotMember) && m.To != self && m.To.Addr() == self.Addr() {
		return appendOutcome(number, outcomeGone, nil, by.room), nil
	}
	if err != nil {
		return nil, err
	}
	d.cfg.Hurry(m.From.Addr()) // The message may be urgent, such as the renewal of a lease.
	if d.cfg.IsHeldBack(m.From.Addr()) {
		return appendOutcome(number, outcomeLater, nil, by.room), nil
	}
	if d.cfg.Self.IsLeaving() && d.history.past[messageNumber{m.From.Addr(), number}] == nil {
		return appendOutcome(number, outcomeGone, nil, by.room), nil // Otherwise Leave would wait forever.
	}
	d.cfg.Publish() // The application is about to get a message, perhaps from a new member.
	return d.accept(m.Kind, m.From, number, rest, by)
}
