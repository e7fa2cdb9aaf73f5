package leader

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// The delays of a route are how long it takes to answer a probe, and any other request.
type delays struct{ probe, request time.Duration }

// A standIn answers in place of the voters, and counts what they receive.
type standIn struct{ probes, requests atomic.Int64 }

func (s *standIn) serve(ctx context.Context, topic *selkie.Topic, d delays) {
	for m := range topic.Receive(ctx) {
		counter, delay := &s.requests, d.request
		if requests, _ := wire.DecodeRequests(m.Payload); requests[0].Op == wire.OpDescribe {
			counter = &s.probes
			delay = d.probe
		}
		counter.Add(1)
		time.AfterFunc(delay, func() { _ = m.Respond(wire.Encode([]wire.Reply{{Outcome: wire.OK}})) })
	}
}

// Rule G18.
func TestOnlyAnOverdueRenewalCausesFurtherRequests(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const short, slow, timeout, never = 10 * time.Millisecond, time.Second, 2 * time.Second, time.Minute
	cut, sound := delays{never, never}, delays{short, short}
	// A result describes three requests in a row. The route is the position of the next one's.
	type result struct{ answers, probes, copies, route int }
	for name, c := range map[string]struct {
		op     wire.Op
		routes [3]delays // The direct route comes first.
		want   result
	}{
		"all is well":          {wire.OpRenew, [3]delays{sound, sound, sound}, result{answers: 3}},
		"only one route works": {wire.OpRenew, [3]delays{cut, cut, sound}, result{answers: 3, probes: 3, copies: 1, route: 2}},
		"no route works":       {wire.OpRenew, [3]delays{cut, cut, cut}, result{probes: 3}},
		"the leader is slow":   {wire.OpRenew, [3]delays{{0, slow}, {short, slow}, cut}, result{answers: 3, probes: 3}},
		"the original wins":    {wire.OpRenew, [3]delays{{never, slow}, {short, slow}, cut}, result{answers: 3, probes: 3, copies: 1}},
		"the copy is too late": {
			wire.OpRenew, [3]delays{cut, cut, {slow, slow}}, result{answers: 2, probes: 3, copies: 1, route: 2},
		},
		"it is an acquisition": {wire.OpAcquire, [3]delays{cut, cut, sound}, result{answers: 1, route: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 4, abc, func(t *testing.T, w *world) {
				holder := w.named("d")
				topic, leader := holder.node.Topic("test"), holder.group.roster.View().Leader
				r := &router{ctx: holder.ctx, direct: topic, forwarded: topic, roster: holder.group.roster}
				r.probedAt = time.Now().Add(never) // The periodic probe of the direct path stays out of the count.
				positions := map[selkie.ID]int{}
				var voters standIn
				for i, route := range r.routesTo(leader) {
					positions[route.via] = i
					voter := w.members[slices.Index(w.ids(abc...), route.via)]
					go voters.serve(voter.ctx, voter.node.Topic("test"), c.routes[i])
				}
				var got result
				for range 3 {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					_, err := r.exchange(ctx, leader, wire.Request{Op: c.op})
					cancel()
					if err == nil {
						got.answers++
					}
				}
				got.probes = int(voters.probes.Load())
				got.copies = int(voters.requests.Load()) - 3
				got.route = positions[r.choose(leader).via]
				assert.Equal(t, "the answers, probes, copies and route", got, c.want)
			})
		})
	}
}
