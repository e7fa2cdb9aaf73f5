// Package rpc takes a question of any size to another member, and brings back the answer, by whichever
// way works: datagrams, a stream, or a third member. So data reaches every member that the failure
// detector reaches. A question may be handled more than once.
package rpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
)

// MaxSize is the most bytes of a question or an answer, with what the endpoint adds.
const MaxSize = 2 << 20

// MinRoom is the least Room.
const MinRoom = 2 * pieceHead

// Errors of a call.
var (
	// ErrOlder: the member takes no calls.
	ErrOlder = errors.New("the member is of an older version")

	errUnknown   = errors.New("the member has not announced its features")
	errSilent    = errors.New("no answer")
	errFailed    = errors.New("the call was refused")
	errMalformed = errors.New("malformed call")
	errBusy      = errors.New("too many calls")
)

// A Config connects an endpoint to its node. All functions are called concurrently.
type Config struct {
	// Features returns what a member can do. It may have to ask.
	Features func(context.Context, swim.ID) (feature.Set, error)
	// Datagram sends at most Room bytes to [Endpoint.HandleDatagram] of a member.
	Datagram func(to swim.ID, body []byte) error
	// Stream returns the result of [Endpoint.Answer] of a member.
	Stream func(ctx context.Context, to swim.ID, call StreamCall) ([]byte, error)
	// Relay returns a random active member other than this one and the target.
	Relay func(target swim.ID) (swim.ID, bool)
	// Handle answers the question of another member, or one that it has relayed.
	Handle func(from swim.ID, question []byte) ([]byte, error)
	// Go starts a goroutine.
	Go func(func())

	RoundTrips *pace.RoundTrips
	Budget     *pace.Budget
	Room       int
	RoundTrip  time.Duration // of the protocol
}

// A StreamCall is a call that travels over a stream.
type StreamCall struct {
	Body       []byte
	AnswerSize int // about
	// Timeout is for how long the stream may fail to open, or make no progress.
	Timeout time.Duration
	Flight  *pace.Flight
}

// An Endpoint makes and answers calls. Its methods may be called concurrently.
type Endpoint struct {
	cfg    Config
	pieces pieces

	mu      sync.Mutex
	detours map[path]detour
}

// A path is a member, and whether the calls to it are larger than a datagram.
type path struct {
	to      swim.ID
	isLarge bool
}

// A detour is the way that worked when the usual one did not.
type detour struct {
	way   way
	via   swim.ID
	until time.Time
}

type way uint8

const (
	byDatagrams way = iota
	byStream
	byRelay
)

// detourTime is after how many round trips the usual way is tried again.
const detourTime = 120

// New returns an endpoint.
func New(cfg Config) *Endpoint {
	return &Endpoint{cfg: cfg, detours: make(map[path]detour)}
}

// bulkKey is the key of the argument of AsBulk in a context.
type bulkKey struct{}

// AsBulk returns a context whose calls give way to others when the link is full. It is for data that goes to all members,
// and would otherwise hold up a handover or a repair for as long as all copies take. The first copy goes ahead of the
// rest, because the data is not safe until one member has it.
func AsBulk(ctx context.Context, isFirstCopy bool) context.Context {
	return context.WithValue(ctx, bulkKey{}, isFirstCopy)
}

// stalledKey is the key of the argument of WhenStalled in a context.
type stalledKey struct{}

// WhenStalled returns a context whose calls run a function whenever a way has failed, before they try the next.
func WhenStalled(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, stalledKey{}, f)
}

// Call returns the answer of a member, which is expected to have about answerSize bytes. It tries each way
// once, and gives up on one when it makes no progress.
func (c *Endpoint) Call(ctx context.Context, to swim.ID, question []byte, answerSize int) ([]byte, error) {
	return c.call(ctx, to, append([]byte{callDirect}, question...), answerSize, true)
}

func (c *Endpoint) call(ctx context.Context, to swim.ID, body []byte, answerSize int, mayRelay bool) ([]byte, error) {
	p := path{to, max(len(body), answerSize) > c.cfg.Room-pieceHead}
	ways, known := c.ways(p)
	isFirstCopy, isBulk := ctx.Value(bulkKey{}).(bool)
	var failed error
	for i, w := range ways {
		var answer []byte
		var err error
		switch {
		case w == byRelay && !mayRelay, w != byRelay && errors.Is(failed, errUnknown):
			continue
		case w == byRelay:
			answer, known.via, err = c.relay(ctx, known.via, to, body, answerSize)
		default:
			answer, err = c.direct(ctx, w, attempt{to, body, answerSize, isBulk, isFirstCopy, failed != nil})
		}
		if err == nil || errors.Is(err, ErrOlder) {
			if i > 0 {
				c.setDetour(p, detour{w, known.via, time.Now().Add(detourTime * c.cfg.RoundTrip)})
			}
			return answer, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if errors.Is(err, errFailed) && w != byRelay { // it arrived, so another way has the same result
			return nil, err
		}
		if stalled, ok := ctx.Value(stalledKey{}).(func()); ok && !errors.Is(err, errors.ErrUnsupported) {
			stalled()
		}
		if failed == nil || errors.Is(err, errUnknown) {
			failed = err
		}
	}
	c.setDetour(p, detour{})
	return nil, failed
}

// ways returns the ways in the order in which to try them.
func (c *Endpoint) ways(p path) ([]way, detour) {
	ways := []way{byDatagrams, byStream, byRelay}
	if p.isLarge {
		ways[0], ways[1] = byStream, byDatagrams
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.detours[p]
	if time.Now().After(d.until) {
		return ways, detour{}
	}
	return append([]way{d.way}, slices.DeleteFunc(ways, func(w way) bool { return w == d.way })...), d
}

func (c *Endpoint) setDetour(p path, d detour) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.detours[p] = d
}

// Expire frees the memory of detours and calls that have ended. It is called now and then.
func (c *Endpoint) Expire() {
	now := time.Now()
	c.pieces.expire(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.detours, func(_ path, d detour) bool { return now.After(d.until) })
}

// An attempt is a call that is about to take one of the ways.
type attempt struct {
	to          swim.ID
	body        []byte
	answerSize  int
	isBulk      bool
	isFirstCopy bool
	isRepeat    bool // another way has failed
}

// transmission describes some bytes of the attempt for the budget.
func (a attempt) transmission(bytes int, isStream bool) pace.Transmission {
	t := pace.Transmission{To: a.to, Class: pace.Bulk, Bytes: bytes, IsStream: isStream, IsRepeat: a.isRepeat, IsUrgent: a.isFirstCopy}
	switch {
	case !a.isBulk:
		t.Class = pace.Message
	case a.isRepeat:
		t.Class = pace.BulkRepeat
	}
	return t
}

func (c *Endpoint) direct(ctx context.Context, w way, a attempt) (result []byte, err error) {
	switch theirs, err := c.cfg.Features(ctx, a.to); {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errUnknown, err)
	case !theirs.Has(feature.Calls):
		return nil, ErrOlder
	}
	if w == byStream {
		result, err = c.stream(ctx, a)
	} else {
		result, err = c.datagrams(ctx, a)
	}
	if err != nil {
		return nil, err
	}
	return readResult(result)
}

func (c *Endpoint) stream(ctx context.Context, a attempt) ([]byte, error) {
	flight, err := c.cfg.Budget.Acquire(ctx, a.transmission(len(a.body), true))
	if err != nil {
		return nil, err
	}
	defer flight.End()
	timeout := max(2*c.cfg.RoundTrip, 2*c.cfg.RoundTrips.StreamTime(a.to))
	return c.cfg.Stream(ctx, a.to, StreamCall{a.body, a.answerSize, timeout, flight})
}
