package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
)

// Features greets other members, and finds out what their releases can do. Our feature bits are
// appended to a ping, or to a link.KindWho over a stream, and the answer has the other side's.
type Features struct {
	table    *feature.Table
	ours     atomic.Uint64
	requests *Client
}

// NewFeatures returns an empty table.
func NewFeatures(r *Client) *Features {
	f := &Features{requests: r}
	f.SetOurs(feature.Ours)
	f.table = feature.NewTable(f.ask)
	return f
}

// ErrTooOld is the error for a member whose release we cannot work with.
var ErrTooOld = errors.New("selkie: the member runs release 0.2")

// Greet returns nil once a member has answered us, unless it is too old. A member is asked once.
func (f *Features) Greet(ctx context.Context, id swim.ID) error {
	theirs, err := f.table.Of(ctx, id)
	if err == nil && theirs.IsTooOld() {
		return ErrTooOld
	}
	return err
}

// TooOld returns the active members that have turned out to be too old. The loop calls it.
func (f *Features) TooOld() []swim.ID {
	return slices.DeleteFunc(f.table.Lacking(), func(id swim.ID) bool { return !f.requests.loop.IsActive(id) })
}

// Prune forgets members that are no longer active, if the table has grown beyond the active ones.
func (f *Features) Prune(active int, isActive func(swim.ID) bool) { f.table.Prune(active, isActive) }

// Upkeep forgets the features of members that are no longer active. The loop calls it now and then.
func (f *Features) Upkeep(time.Time) {
	f.Prune(f.requests.loop.Core().NumActive(), f.requests.loop.IsActive)
}

// NoteDeclaredDown resends pending feature requests under our new identity, because members do not
// answer an identity that is down. It does not block.
func (f *Features) NoteDeclaredDown() { f.table.AskAgain() }

// AppendOurs appends this node's encoded feature set to a request.
func (f *Features) AppendOurs(b []byte) []byte { return f.Ours().Append(b) }

// SetOurs replaces the features that we announce, so that a test can imitate another release.
func (f *Features) SetOurs(ours feature.Set) { f.ours.Store(uint64(ours)) }

// Ours returns the features that we announce.
func (f *Features) Ours() feature.Set { return feature.Set(f.ours.Load()) }

// ask asks a member for its features, in up to four datagrams. Only a process at its address can
// answer, so success also shows that the address is real.
func (f *Features) ask(ctx context.Context, to swim.ID) (feature.Set, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, sent := f.requests, 0
	wait := r.trips.RetryAfter(to)
	schedule := slices.Values([]time.Duration{wait, 2 * wait, 4 * wait, 8 * wait})
	answer, err := r.Repeat(ctx, to, schedule, func(number uint64) error {
		if err := r.MayAsk(to); err != nil {
			return err
		}
		r.Send(link.KindPing, to, r.AppendRequest(nil, to, number, f.Ours().Append(nil)))
		sent++
		if sent == 3 && r.HasSecondWay() { // two datagrams were not answered
			question := f.Ours().Append(link.AppendMessage(nil, link.KindWho, r.core.Self().ID, to))
			r.loop.Go(func() { f.askByStream(ctx, to, question, number) })
		}
		return nil
	})
	switch {
	case err != nil:
		return 0, err
	case answer.From != to:
		return 0, fmt.Errorf("%w: %v", ErrNotMember, to)
	}
	return feature.Read(answer.Body), nil
}

// askByStream requests the features over a stream, and delivers the answer to the pending request
// with the given number.
func (f *Features) askByStream(ctx context.Context, to swim.ID, question []byte, number uint64) {
	r := f.requests
	flight, err := r.budget.Acquire(ctx, pace.Transmission{To: to, Class: pace.Exchange, IsStream: true, IsRepeat: true, IsUrgent: true})
	if err != nil {
		return // the question has ended
	}
	defer flight.End()
	err = r.streams.AskAddress(ctx, to.Addr().AddrPort(), question, func(m link.Message) error {
		m.Body = append(binary.BigEndian.AppendUint64(nil, number), m.Body...)
		r.HandleReply(m)
		return nil
	})
	r.loop.LogDropped(err)
}

// AppendAnswer appends this node's feature set if the request included the sender's. The loop calls
// it.
func (f *Features) AppendAnswer(b []byte, from swim.ID, question []byte) []byte {
	if len(question) == 0 {
		return b
	}
	if f.requests.core.Reached(from) { // any other sender may be made up
		f.table.Note(from, feature.Read(question))
	}
	return f.Ours().Append(b)
}
