package selkie

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
)

// features exchanges announcements with other members. An announcement follows a ping or, over a
// stream, a who, and the answer has that of the other side. A member of dc9418c ignores the extra bytes
// and answers without any. So it is known to be old after one round trip, and counts no drop.
type features struct {
	table     *feature.Table
	ours      feature.Set
	requests  *requests
	roundTrip time.Duration
}

// newFeatures returns an empty table. roundTrip is the longest round trip of the protocol.
func newFeatures(r *requests, roundTrip time.Duration) *features {
	f := &features{ours: feature.Ours, requests: r, roundTrip: roundTrip}
	f.table = feature.NewTable(f.ask)
	return f
}

// Of returns the features of a member, and asks it if they are unknown.
func (f *features) Of(ctx context.Context, id ID) (feature.Set, error) { return f.table.Of(ctx, id) }

// Prune forgets members that are no longer active, if the table has grown beyond the active ones.
func (f *features) Prune(active int, isActive func(ID) bool) { f.table.Prune(active, isActive) }

// AppendOurs appends our announcement to a question.
func (f *features) AppendOurs(b []byte) []byte { return f.ours.Append(b) }

// SetOurs replaces the features that we announce, so that a test can imitate another release.
func (f *features) SetOurs(ours feature.Set) { f.ours = ours }

// has reports whether a member is known to have a feature. It does not wait.
func (f *features) has(id ID, one feature.Set) bool {
	theirs, _ := f.table.Known(id)
	return theirs.Has(one)
}

// featurePings is how often the question is sent in a datagram. A stream joins in after the second.
const featurePings = 4

// ask asks a member for its features, for about two round trips. Only a process at its address can
// answer, so success also shows that the address is real.
func (f *features) ask(ctx context.Context, to ID) (feature.Set, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, answers := f.requests, make(chan reply, 1)
	number := r.Expect(to, answers)
	defer r.Forget(number)
	for try := range featurePings {
		err := r.env.DoErr(func() error {
			if err := r.mayAsk(to); err != nil {
				return err
			}
			r.send(link.KindPing, to, r.appendRequest(nil, to, number, f.ours.Append(nil)))
			if try == 2 && r.hasSecondWay() {
				question := f.ours.Append(link.AppendMessage(nil, link.KindWho, r.core.Self().ID, to))
				r.env.Go(func() { f.askByStream(ctx, to, question, number) })
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
		select {
		case answer := <-answers:
			if answer.from != to {
				return 0, fmt.Errorf("%w: %v", errNotMember, to)
			}
			return feature.Read(answer.body), nil
		case <-time.After(f.roundTrip / 8 << try):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-r.env.Context().Done():
			return 0, loop.ErrClosed
		}
	}
	return 0, fmt.Errorf("%w from %v", errNoReply, to.Addr())
}

// askByStream passes the answer of a stream to the request with a number.
func (f *features) askByStream(ctx context.Context, to ID, question []byte, number uint64) {
	r := f.requests
	conn, err := r.streams.Dial(ctx, to.Addr().AddrPort())
	if err == nil {
		err = r.streams.Converse(ctx, conn, question, func(m link.Message) error {
			m.Body = append(binary.BigEndian.AppendUint64(nil, number), m.Body...)
			r.HandleReply(m)
			return nil
		})
	}
	r.env.LogDropped(err)
}

// appendAnswer appends our announcement if the question had one. The loop calls it.
func (f *features) appendAnswer(b []byte, from ID, question []byte) []byte {
	if len(question) == 0 {
		return b
	}
	if f.requests.core.Reached(from) { // any other sender may be made up
		f.table.Note(from, feature.Read(question))
	}
	return f.ours.Append(b)
}
