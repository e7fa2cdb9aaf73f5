package leader

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A sighting is a value of a watcher.
type sighting struct {
	holder Holder // the first in the list
	count  int    // of holders
	err    error
	number int // of values so far
}

// watch makes the process watch some leases.
func (m *member) watch(leases ...string) {
	ctx, group := m.ctx, m.group
	m.seen.Store(&sighting{err: assert.ErrTest})
	m.tasks.Go(func() {
		for holders, err := range group.WatchHolders(ctx, leases...) {
			next := &sighting{count: len(holders), err: err, number: m.seen.Load().number + 1}
			if len(holders) > 0 {
				next.holder = holders[0]
			}
			m.seen.Store(next)
		}
	})
}

func (m *member) wantSeen(most time.Duration, token uint64) {
	m.world.t.Helper()
	m.world.within(most, fmt.Sprintf("%s sees the token %d", m.name, token), func() bool {
		seen := m.seen.Load()
		return seen.err == nil && seen.holder.Token == token
	})
}

// resolve returns the names of the members to which a service leads.
func (m *member) resolve(service string) string {
	ctx, cancel := context.WithTimeout(m.ctx, 20*time.Second) // Resolve waits for the member to join.
	defer cancel()
	set, err := m.node.Resolve(ctx, service)
	if err != nil {
		return err.Error()
	}
	var names []string
	for _, e := range set.All() {
		names = append(names, e.Member().Name())
	}
	return strings.Join(names, " ")
}

func TestAWatcherFollowsTheHolder(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		d, e := w.named("d"), w.named("e")
		d.watch("job")
		d.wantSeen(100*time.Millisecond, 0)
		_, err := e.group.TryAcquire(t.Context(), "other", "one")
		assert.Must(t, err)
		grant, err := e.group.TryAcquire(t.Context(), "job", WithSecret("one", "secret"))
		assert.Must(t, err)
		d.wantSeen(200*time.Millisecond, grant.Token)
		want := Holder{Lease: "job", Name: "one", Member: "e", Token: grant.Token}
		assert.Equal(t, "the second value", *d.seen.Load(), sighting{holder: want, count: 1, number: 2})
		found, err := w.named("a").group.HolderOf(t.Context(), "job")
		assert.Must(t, err)
		assert.Equal(t, "the holder", found, want)
		refused, err := d.group.TryAcquire(t.Context(), "job", "two")
		assert.Equal(t, "the error of a contender", err, ErrHeld)
		assert.Equal(t, "the refusal", refused, Grant{HeldBy: want})
		d.wantSeen(5300*time.Millisecond, 0)
	})
}

func TestAWatcherHearsNothingOfAnElectionButKnowsOfALostMajority(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		tenure, d := w.hold(w.named("e")), w.named("d")
		d.watch()
		d.wantSeen(100*time.Millisecond, tenure.token)
		first := w.leader()
		first.stop()
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the number of values", d.seen.Load().number, 1)

		w.follower().kill()
		w.within(5*time.Second, "the holders are unknown", func() bool { return d.seen.Load().err != nil })
		assert.WantError(t, "the watcher", d.seen.Load().err, ErrUnavailable)
		_, err := d.group.HolderOf(t.Context(), "job")
		assert.WantError(t, "HolderOf", err, ErrUnavailable)
		time.Sleep(time.Minute)
		assert.AtMost(t, "the number of values", d.seen.Load().number, 4)

		first.start()
		w.wantTakeover(10*time.Second, tenure)
		d.wantSeen(time.Second, w.judge.holder("job").token)
	})
}

func TestAWatcherThatWasCutOffCatchesUp(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, away := range []time.Duration{time.Second, 8 * time.Second, time.Minute} {
		inGroup(t, 5, abc, func(t *testing.T, w *world) {
			tenure, d := w.hold(w.named("e")), w.named("d")
			d.watch("job")
			d.wantSeen(100*time.Millisecond, tenure.token)
			d.side.Store(1)
			tenure.resign()
			for i := range 2 * wire.MaxChanges { // These displace the change from the tag.
				_, err := w.named("e").group.TryAcquire(t.Context(), fmt.Sprint("other", i), "one")
				assert.Must(t, err)
			}
			time.Sleep(away)
			assert.Equal(t, "the holders are unknown", d.seen.Load().err != nil, away > time.Second)
			w.heal()
			d.wantSeen(10*time.Second, w.judge.holder("job").token)
		})
	}
}

func TestWatchersAskNothingWhileLeasesChangeHands(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 8, abc, func(t *testing.T, w *world) {
		w.hold(w.named("a"))
		watchers := w.members[3:]
		assert.Equal(t, "the changes before anybody watches", w.leader().group.report().Tag.Changes, wire.Changes{})
		for _, m := range watchers {
			m.watch("shift")
		}
		time.Sleep(time.Second)
		began := time.Now()
		for i := range 20 {
			grant, err := w.named("b").group.TryAcquire(t.Context(), "shift", fmt.Sprint(i))
			assert.Must(t, err)
			time.Sleep(300 * time.Millisecond)
			for _, m := range watchers {
				m.wantSeen(0, grant.Token)
				found, err := m.group.HolderOf(t.Context(), "shift")
				assert.Must(t, err)
				assert.Equal(t, "the token", found.Token, grant.Token)
			}
			assert.Must(t, w.named("b").group.Release(t.Context(), "shift", fmt.Sprint(i)))
		}
		for _, m := range watchers {
			assert.Equal(t, m.name+" has asked again", m.group.client.statuses.sentAt.After(began), false)
		}
	})
}

func TestALeaderWithFullTagsIsStillFoundAndWatched(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, leader := w.named("d"), w.leader()
		tag, _ := leader.node.Self().Tag(wire.TagKey)
		assert.Must(t, leader.node.SetTag("large", strings.Repeat("x", selkie.MaxMetadata-len(tag)-100)))
		d.watch()
		d.wantSeen(100*time.Millisecond, 0)
		grant, err := d.group.TryAcquire(t.Context(), strings.Repeat("long", 30), "one")
		assert.Must(t, err)
		d.wantSeen(2*time.Second, grant.Token)
	})
}

func TestAWatchEndsWithTheGroupOrAWrongName(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		group := w.named("a").group
		for _, err := range group.WatchHolders(t.Context(), "job", "a b") {
			assert.WantError(t, "a wrong name", err, ErrInvalid)
		}
		for _, err := range group.WatchHolders(t.Context()) {
			assert.Must(t, err)
			assert.Must(t, group.Close(t.Context())) // The body of the loop does not hold Close up.
		}
		_, err := group.HolderOf(t.Context(), "job")
		assert.WantError(t, "HolderOf", err, selkie.ErrClosed)
	})
}

func TestAServiceFollowsTheLease(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, fault := range map[string]func(*tenure){
		"a release": func(t *tenure) { t.resign() },
		"a kill":    func(t *tenure) { t.member.kill() },
		"a cut":     func(t *tenure) { t.member.side.Store(1) },
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 5, abc, func(t *testing.T, w *world) {
				w.offers = true
				first, d := w.hold(w.named("e")), w.named("d")
				assert.Equal(t, "the endpoint", d.resolve("job"), "e")
				fault(first)
				w.wantTakeover(6*time.Second, first)
				time.Sleep(100 * time.Millisecond)
				assert.Equal(t, "the endpoint", d.resolve("job"), w.judge.holder("job").member.name)
				if first.member.node != nil {
					_, isOffered := first.member.node.Self().Tag("selkie.service.job")
					assert.Equal(t, "the old holder offers the service", isOffered, false)
				}
			})
		})
	}
}

func TestALeaseThatHasEndedOffersNothing(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		var kept *Lease
		assert.Must(t, w.named("a").group.Lead(t.Context(), "job", func(_ context.Context, lease *Lease) error {
			kept = lease
			return nil
		}))
		assert.WantError(t, "Offer", kept.Offer(selkie.Service{Name: "job", Addr: netip.MustParseAddrPort("0.0.0.0:80")}), ErrLost)
	})
}
