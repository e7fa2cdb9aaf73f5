package peer

import (
	"bytes"
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
)

// ErrNotMember means that an identity is not that of an active member.
var ErrNotMember = errors.New("selkie: not an active member")

// ErrNoReply means that a request got no reply in time, and may be sent again.
var ErrNoReply = errors.New("selkie: no answer yet")

// Client sends messages to other nodes, and has the requests that wait for an answer. The body of a
// request is
//
//	number 8 | length u8, introduction | the rest
//
// The introduction is an empty gossip, a packet of the protocol. Its header introduces us to a
// receiver that does not know us, or only an earlier generation.
type Client struct {
	loop      *loop.Loop
	core      loop.Records
	wire      loop.Wire
	receive   func(link.Packet) // handles the introduction of another member
	datagrams *link.Datagrams
	streams   *link.Streams
	trips     *pace.RoundTrips
	budget    *pace.Budget
	repeats   *pace.Repeats
	pending   *pending
	refused   refusedAddresses // Features decides which addresses are in it.
	buffer    []byte           // memory of send
	roundTrip time.Duration
	onlyTCP   bool // datagrams travel over connections
}

// A Config configures a client.
type Config struct {
	Loop      *loop.Loop // The loop must already have its core.
	Datagrams *link.Datagrams
	Streams   *link.Streams // nil if the transport has none
	OnlyTCP   bool          // datagrams travel over connections
}

// NewClient returns a client with no open requests.
func NewClient(cfg Config) *Client {
	l := cfg.Loop
	roundTrip := l.Core().Config().RoundTrip
	trips := pace.NewRoundTrips(roundTrip)
	budget := pace.NewBudget(trips)
	if cfg.OnlyTCP {
		budget.OverConnections()
	}
	return &Client{
		roundTrip: roundTrip, trips: trips, budget: budget, repeats: pace.NewRepeats(trips),
		loop: l, core: l.Core(), wire: l.Wire(), receive: l.Receive,
		datagrams: cfg.Datagrams, streams: cfg.Streams, onlyTCP: cfg.OnlyTCP, pending: newPending(),
	}
}

// Upkeep forgets the estimates and limits that are no longer needed. The loop calls it now and
// then.
func (r *Client) Upkeep(time.Time) {
	r.trips.Prune(r.loop.Core().NumActive(), r.loop.IsActiveAt)
	r.budget.Prune()
	r.repeats.Prune()
}

// Datagrams returns the node's datagram socket, which only the loop may use.
func (r *Client) Datagrams() *link.Datagrams { return r.datagrams }

// Streams returns the node's streams, or nil if its transport has none.
func (r *Client) Streams() *link.Streams { return r.streams }

// RoundTrip returns the round trip of the protocol's configuration.
func (r *Client) RoundTrip() time.Duration { return r.roundTrip }

// RoundTrips returns the node's estimates of how long members take to answer.
func (r *Client) RoundTrips() *pace.RoundTrips { return r.trips }

// Repeats returns the node's retry budget for messages.
func (r *Client) Repeats() *pace.Repeats { return r.repeats }

// OnlyTCP reports whether datagrams travel over connections.
func (r *Client) OnlyTCP() bool { return r.onlyTCP }

// Budget returns the node's limit on replication.
func (r *Client) Budget() *pace.Budget { return r.budget }

// Expect returns the number of a new request to a member. Its replies go to the channel until
// Forget is called, and are dropped while the channel is full.
func (r *Client) Expect(from swim.ID, replies chan<- Reply) uint64 {
	return r.pending.add(from, replies)
}

// Forget stops waiting for replies to the request with the given number.
func (r *Client) Forget(number uint64) { r.pending.remove(number) }

// HandleReply passes a message to the request that it answers, if that is still open.
func (r *Client) HandleReply(m link.Message) { r.pending.answered(m) }

// AppendIntroduction appends a gossip packet without updates. Its header has our record, and no
// member answers it. The loop calls it.
func (r *Client) AppendIntroduction(b []byte, to swim.ID) ([]byte, error) {
	self := r.core.Self()
	return r.wire.Codec().Append(b, MaxRequestHead, &swim.Packet[swim.ID]{Header: swim.Header[swim.ID]{
		Src: self.ID, SrcIncarnation: self.Incarnation, SrcState: self.State, SrcMetadata: self.Metadata,
		Dst: to, Message: swim.MessageGossip,
	}})
}

// pending has the requests that wait for an answer, by their numbers. Any goroutine may call it.
type pending struct {
	mu      sync.Mutex
	last    uint64 // the latest number; it starts at random, so that a restart repeats none
	waiting map[uint64]waitingRequest
}

type waitingRequest struct {
	to      swim.ID
	answers chan<- Reply
}

// A Reply is a message that answers a request, without the number. One that came in a datagram has
// a time.
type Reply struct {
	From     swim.ID
	Body     []byte
	At       time.Time
	ByStream bool

	isPong bool // A pong is sent at once, so it measures the round trip.
}

func newPending() *pending {
	var first [8]byte
	crand.Read(first[:])
	return &pending{last: binary.BigEndian.Uint64(first[:]), waiting: make(map[uint64]waitingRequest)}
}

// add returns the number of a new request. Its answers go to the channel until it is removed.
func (p *pending) add(to swim.ID, answers chan<- Reply) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	p.waiting[p.last] = waitingRequest{to, answers}
	return p.last
}

func (p *pending) remove(number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, number)
}

// answered hands an answer to the request with its number. A request to an address, and not to a
// certain member, may be answered from another address.
func (p *pending) answered(m link.Message) {
	if len(m.Body) < 8 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	w, ok := p.waiting[binary.BigEndian.Uint64(m.Body)]
	if !ok || (w.to.Generation() != 0 && w.to.Addr() != m.From.Addr()) {
		return
	}
	select {
	case w.answers <- Reply{From: m.From, Body: bytes.Clone(m.Body[8:]), At: time.Now(), isPong: m.Kind == link.KindPong}:
	default: // the request is repeated if need be
	}
}

// Send sends a message in a datagram. The loop calls it.
func (r *Client) Send(kind link.Kind, to swim.ID, body []byte) {
	r.buffer = append(link.AppendMessage(r.buffer[:0], kind, r.core.Self().ID, to), body...)
	r.datagrams.Send(to, link.ChannelMessages, r.buffer)
}

// IntroductionDatagram returns a datagram with our introduction, for another socket. The loop calls
// it.
func (r *Client) IntroductionDatagram(to swim.ID) ([]byte, error) {
	packet, err := r.AppendIntroduction(nil, to)
	if err != nil {
		return nil, err
	}
	return r.datagrams.Wrap(to, link.ChannelProtocol, packet), nil
}

// MaxRequestHead is the maximum size in bytes of a request's header: its number and the sender's
// introduction.
const MaxRequestHead = 8 + 1 + 128

// AppendRequest appends the body of a request. The loop calls it.
func (r *Client) AppendRequest(b []byte, to swim.ID, number uint64, rest []byte) []byte {
	b = append(binary.BigEndian.AppendUint64(b, number), 0)
	length := len(b)
	b, _ = r.AppendIntroduction(b, to) // MaxRequestHead leaves enough room.
	b[length-1] = byte(len(b) - length)
	return append(b, rest...)
}

// Open parses a request. It passes the introduction to the core if IsBetweenMembers is false, or if
// isNew says that the sender is still hidden from the application. The error is ErrNotMember if the
// sender is not an active member after that, or if the request is for another identity. The loop
// calls it.
func (r *Client) Open(m link.Message, isNew bool) (number uint64, rest []byte, err error) {
	number, introduction, rest, ok := ReadRequest(m.Body)
	if !ok {
		return 0, nil, link.ErrMessage
	}
	if isNew || !r.IsBetweenMembers(m) {
		packet := link.ReadPacket(introduction)
		if packet.From != m.From || packet.To != m.To {
			return 0, nil, link.ErrMessage
		}
		r.receive(packet)
	}
	if !r.IsBetweenMembers(m) {
		return number, nil, ErrNotMember
	}
	return number, rest, nil
}

// ReadRequest splits the body of a request.
func ReadRequest(body []byte) (number uint64, introduction, rest []byte, ok bool) {
	if len(body) < 8 {
		return 0, nil, nil, false
	}
	introduction, rest, ok = link.CutShort(body[8:])
	return binary.BigEndian.Uint64(body), introduction, rest, ok
}

// IsBetweenMembers reports whether an active member sent a message to our current identity.
func (r *Client) IsBetweenMembers(m link.Message) bool {
	return m.To == r.core.Self().ID && loop.IsActive(r.core, m.From)
}

// AnswerWho answers which member is at our address. The loop calls it.
func (r *Client) AnswerWho(m link.Message) error {
	self := r.core.Self()
	switch {
	case len(m.Body) != 8 || !self.State.Active():
		return link.ErrMessage
	case m.From == self.ID: // we asked an address that leads to ourselves
		r.pending.answered(m)
	default:
		r.Send(link.KindPong, m.From, m.Body)
	}
	return nil
}

// A Schedule yields how long to wait for a reply after each datagram of a request. The request
// fails when the schedule ends.
type Schedule = iter.Seq[time.Duration]

// Evenly returns a schedule that divides total equally among the given number of tries.
func Evenly(tries int, total time.Duration) Schedule {
	return slices.Values(slices.Repeat([]time.Duration{total / time.Duration(tries)}, tries))
}

// Repeat sends a request until it is answered. For each entry of the schedule it runs send on the
// loop, with the number of the request, and then waits. The error is that of send or of the
// context, or wraps [ErrNoReply] at the end of the schedule. A pong updates the estimate of the
// round trip.
func (r *Client) Repeat(ctx context.Context, to swim.ID, schedule Schedule, send func(number uint64) error) (Reply, error) {
	replies := make(chan Reply, 1)
	number := r.Expect(to, replies)
	defer r.Forget(number)
	var began time.Time
	// If the first copy had more time than the estimate allows, it was probably lost, as in an
	// outage. The answer to a later one is then no reason to wait longer.
	copies, isPatient := 0, false
	for wait := range schedule {
		if copies == 0 {
			began = time.Now() // A schedule may wait before its first entry.
			isPatient = wait > r.trips.RetryAfter(to)
		}
		if err := r.loop.DoErr(func() error { return send(number) }); err != nil {
			return Reply{}, err
		}
		copies++
		select {
		case reply := <-replies:
			if reply.isPong && (copies == 1 || !isPatient) {
				r.trips.Note(reply.From, reply.At.Sub(began), copies)
			}
			return reply, nil
		case <-time.After(wait):
		case <-ctx.Done():
			return Reply{}, context.Cause(ctx)
		case <-r.loop.Context().Done():
			return Reply{}, loop.ErrClosed
		}
	}
	return Reply{}, fmt.Errorf("%w from %v", ErrNoReply, to.Addr())
}

// HasSecondWay reports whether streams are a useful fallback for datagrams. On a TCP-only transport
// they only add a handshake.
func (r *Client) HasSecondWay() bool { return r.streams != nil && !r.onlyTCP }

// IsRefused reports whether the process at an address was too old when it last answered.
func (r *Client) IsRefused(id swim.ID) bool { return r.refused.has(id.Addr()) }

// MayAsk returns an error if a member cannot answer requests. The loop calls it.
func (r *Client) MayAsk(to swim.ID) error {
	switch {
	case r.wire.Foreign():
		return loop.ErrForeign
	case !r.core.Self().State.Active():
		return fmt.Errorf("selkie: %w", swim.ErrLeft)
	case r.refused.has(to.Addr()):
		return fmt.Errorf("%w: %v: %w", ErrNotMember, to.Addr(), ErrTooOld)
	case !loop.IsActive(r.core, to):
		return fmt.Errorf("%w: %v", ErrNotMember, to)
	}
	return nil
}

// ping sends one ping, and waits a second for its answer. Each ping has a new number, because the
// answer to an earlier one would look too quick.
func (r *Client) ping(ctx context.Context, to swim.ID) (Reply, error) {
	return r.Repeat(ctx, to, Evenly(1, time.Second), func(number uint64) error {
		if err := r.MayAsk(to); err != nil {
			return err
		}
		r.Send(link.KindPing, to, r.AppendRequest(nil, to, number, nil))
		return nil
	})
}

// Ping measures the round trip of a datagram to a member. It tries once a second until the context
// ends.
func (r *Client) Ping(ctx context.Context, to swim.ID) (time.Duration, error) {
	for {
		began := time.Now()
		switch answer, err := r.ping(ctx, to); {
		case err == nil:
			return answer.At.Sub(began), nil
		case ctx.Err() != nil:
			return 0, fmt.Errorf("selkie: no answer from %v: %w", to.Addr(), context.Cause(ctx))
		case !errors.Is(err, ErrNoReply):
			return 0, err
		}
	}
}
