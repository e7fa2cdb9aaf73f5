package leader

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/transport/mem"
)

func (w *world) wantNoGroup() {
	w.t.Helper()
	time.Sleep(15 * time.Second)
	for _, m := range w.members {
		if m.group != nil && m.group.Stats().Founded {
			w.t.Fatalf("%s knows of a group%s", m.name, w.describe())
		}
	}
}

func TestListedVotersFoundTheGroupWhenAllArePresent(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.onStart = func(m *member) { m.contend("job") }
		d := w.named("d")
		for _, m := range []*member{w.named("a"), d} {
			m.start()
		}
		w.wantNoGroup()
		d.wantProblem(ProblemNotFounded, "missing: b, c")
		_, err := d.group.Status(t.Context())
		wantText(t, err, ErrUnavailable, "missing: b, c")

		w.named("b").start()
		w.named("c").start()
		time.Sleep(5 * time.Second)
		status, err := d.group.Status(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "the voters", w.voters(), "a b c")
		assert.Equal(t, "the group still waits", status.GrantsIn > 20*time.Second, true)
		_, err = d.group.TryAcquire(t.Context(), "other", "one")
		wantText(t, err, ErrUnavailable, "the group is new")
		w.wantTakeover(status.GrantsIn+300*time.Millisecond, nil)
		time.Sleep(300 * time.Millisecond) // until the leader's tag says that the wait is over
		assert.Equal(t, "the problems", len(d.group.Problems()), 0)
	})
}

func TestASingleVoterIsAGroup(t *testing.T) {
	t.Parallel()
	inGroup(t, 2, []string{"a"}, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("b"))
		w.named("a").stop()
		w.named("a").start()
		time.Sleep(10 * time.Second)
		w.wantHolder(tenure)
	})
}

func TestEmptyMembersInTwoPartitionsFoundNothing(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, voters := range [][]string{nil, {"a", "b", "c", "d", "e"}} {
		inWorld(t, 6, voters, func(t *testing.T, w *world) {
			for _, m := range w.members[:3] {
				m.side.Store(1)
			}
			w.startAll()
			time.Sleep(10 * time.Second)
			w.wantNoGroup()
		})
	}
}

func TestListedVotersThatReturnEmptyAndCutOffFindNoSecondGroup(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 6, abc, func(t *testing.T, w *world) {
		w.open()
		for _, m := range w.members[3:] { // these would take any vote that they are offered
			m.kill()
			m.cfg.Voters = nil
			m.start()
		}
		w.hold(w.named("f"))
		for _, m := range w.members[:3] {
			m.wipe()
			time.Sleep(14 * time.Second)
		}
		for _, m := range w.members[:3] {
			m.side.Store(1)
		}
		// A datagram that is on its way would tell a voter of the other side. The voter would then
		// wait for that side's maps, and never found a group (rule J4 of joining).
		time.Sleep(time.Second)
		for _, m := range w.members[:3] {
			m.start()
		}
		time.Sleep(50 * time.Second)
		holder := w.judge.holder("job")
		if holder == nil {
			t.Fatalf("nobody holds the lease%s", w.describe())
		}
		assert.Equal(t, "the side of the holder", holder.member.side.Load(), 1)
	})
}

func TestANewGroupOutwaitsTheLeasesOfWipedVoters(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		w.named("d").cfg.TTL = 30 * time.Second
		w.open()
		tenure := w.hold(w.named("d"))
		tenure.member.side.Store(1)
		for _, name := range abc {
			w.named(name).wipe()
		}
		for _, name := range abc {
			w.named(name).start()
		}
		w.wantTakeover(45*time.Second, tenure)
	})
}

func TestDifferentListsBlockTheFounding(t *testing.T) {
	t.Parallel()
	for _, other := range [][]string{{"a", "c", "d"}, nil} {
		inWorld(t, 3, abc, func(t *testing.T, w *world) {
			c := w.named("c")
			c.cfg.Voters = other
			w.startAll()
			w.wantNoGroup()
			w.named("a").wantProblem(ProblemVoters, "is a,b,c, but it is different or missing on c")
			c.wantProblem(ProblemVoters, "on a, b")

			c.stop()
			c.cfg.Voters = []string{"c", "b", "a"}
			c.start()
			w.within(5*time.Second, "the group is founded", func() bool { return w.voters() == "a b c" })
		})
	}
}

func TestDuplicateNamesBlockTheFounding(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, abc, func(t *testing.T, w *world) {
		twin := w.members[3]
		twin.name = "b"
		twin.start()
		for _, m := range w.members[:3] {
			time.Sleep(time.Second)
			m.start()
		}
		w.wantNoGroup()
		w.named("c").wantProblem(ProblemVoters, `10.0.0.2:7946 and 10.0.0.4:7946 have the same name, "b"`)
		twin.stop()
		w.within(5*time.Second, "the group is founded", func() bool { return w.voters() == "a b c" })
	})
}

// founderWithoutNews returns a copy of a member's founder that sees no later change of tags.
func (m *member) founderWithoutNews() *founder {
	frozen := *m.group.founder
	frozen.roster = roster.New(slices.Collect(m.node.Members()))
	return &frozen
}

func TestFoundChecksItsVoters(t *testing.T) {
	t.Parallel()
	inWorld(t, 5, nil, func(t *testing.T, w *world) {
		e := w.named("e")
		e.cfg.Dir = ""
		w.startAll()
		w.wantNoGroup()
		w.named("a").wantProblem(ProblemNotFounded, "has not been founded")
		assert.Equal(t, "the problems of a member that expects no group", len(e.group.Problems()), 0)
		found := func(ids ...selkie.ID) error { return e.group.Found(t.Context(), false, ids...) }
		wantText(t, found(), ErrInvalid, "1, 3 or 5 voters, not 0")
		wantText(t, found(w.ids("a", "b")...), ErrInvalid, "1, 3 or 5 voters, not 2")
		wantText(t, found(w.ids("a", "b", "a")...), ErrInvalid, "a is named twice")
		wantText(t, found(w.ids("a", "b", "e")...), ErrInvalid, "e is not set up to vote")
		assert.WantError(t, "a stranger", found(selkie.ID{}), selkie.ErrNotMember)

		w.named("d").side.Store(1)
		wantText(t, found(w.ids("a", "b", "d")...), ErrUnavailable, "d has not agreed")
		w.heal()
		w.wantNoGroup()

		uninformed := e.founderWithoutNews()
		assert.Must(t, found(w.ids(abc...)...))
		wantText(t, found(w.ids(abc...)...), ErrInvalid, "belongs to a group already")
		wantText(t, uninformed.found(t.Context(), false, w.ids(abc...)), ErrInvalid, "belongs to a group already")
		time.Sleep(time.Second)
		wantText(t, found(w.ids("d")...), ErrInvalid, "belongs to a group already")
	})
}

func TestStatusKnowsAGroupAsSoonAsItIsFounded(t *testing.T) {
	t.Parallel()
	// The first founder is a voter. The second hears of the group only from the voters' tags.
	for _, name := range []string{"a", "d"} {
		inWorld(t, 4, nil, func(t *testing.T, w *world) {
			w.startAll()
			time.Sleep(5 * time.Second)
			group := w.named(name).group
			began := time.Now()
			assert.Must(t, group.Found(t.Context(), false, w.ids(abc...)...))
			assert.Equal(t, name+" has returned promptly", time.Since(began) < time.Second, true)
			assert.Equal(t, name+" knows of the group", group.Stats().Founded, true)
			status, err := group.Status(t.Context())
			assert.Must(t, err)
			assert.Equal(t, "the voters that "+name+" lists", len(status.Voters), len(abc))
		})
	}
}

func TestFoundSucceedsIfTheNewsOfTheGroupIsLate(t *testing.T) {
	t.Parallel()
	for _, timeout := range []time.Duration{time.Second, time.Minute} {
		inWorld(t, 4, nil, func(t *testing.T, w *world) {
			w.startAll()
			time.Sleep(5 * time.Second)
			uninformed := w.named("d").founderWithoutNews()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			assert.Must(t, uninformed.found(ctx, false, w.ids(abc...)))
			assert.Equal(t, "the wait", time.Since(began).Round(time.Second), min(timeout, statusTime))
			assert.Equal(t, "a knows of the group", w.named("a").group.Stats().Founded, true)
		})
	}
}

func TestAfterLosingAMajorityOnlyForceStartsANewGroup(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, voters := range [][]string{abc, nil} {
		inGroup(t, 4, voters, func(t *testing.T, w *world) {
			d := w.named("d")
			tenure := w.hold(d)
			w.named("a").wipe()
			w.named("b").wipe()
			w.named("a").start()
			w.named("b").start()
			time.Sleep(40 * time.Second)
			assert.Equal(t, "somebody leads", w.judge.holder("job") != nil, false)
			d.wantProblem(ProblemNoMajority, "a (has lost its directory), b (has lost its directory)")

			var ids []selkie.ID
			if voters == nil {
				ids = w.ids("a", "b", "d") // c survives without a vote
			}
			wantText(t, d.group.Found(t.Context(), false, ids...), ErrInvalid, "force")
			assert.Must(t, d.group.Found(t.Context(), true, ids...))
			w.wantTakeover(32*time.Second, tenure)
			time.Sleep(300 * time.Millisecond) // until the leader's tag says that the wait is over
			for _, m := range w.members {
				assert.Equal(t, "the problems of "+m.name, len(m.group.Problems()), 0)
			}
		})
	}
}

func TestForceEndsAGroupThatWasOnlyCutOff(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 5, nil, func(t *testing.T, w *world) {
		w.named("e").cfg.TTL = 30 * time.Second
		w.open()
		tenure := w.hold(w.named("e"))
		d := w.named("d")
		wantText(t, d.group.Found(t.Context(), true, w.ids("d")...), ErrInvalid, "a majority of the voters is running")
		d.side.Store(1)
		status, _ := d.group.Status(t.Context())
		for _, v := range status.Voters {
			assert.Equal(t, v.Name+" is reachable", v.Reachable, false)
		}
		time.Sleep(15 * time.Second)
		assert.Must(t, d.group.Found(t.Context(), true, w.ids("d")...))
		time.Sleep(15 * time.Second)
		w.heal()
		w.wantTakeover(40*time.Second, tenure)
		assert.Equal(t, "the voters", w.voters(), "d")
	})
}

func TestUnrelatedGroupsBothStopWhenTheyMeet(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 4, nil, func(t *testing.T, w *world) {
		a, d := w.named("a"), w.named("d")
		d.side.Store(1)
		w.startAll()
		assert.Must(t, d.node.SetSeeds(nil)) // Beside silent seeds, it would not start a cluster.
		time.Sleep(15 * time.Second)
		assert.Must(t, a.group.Found(t.Context(), false, w.ids(abc...)...))
		assert.Must(t, d.group.Found(t.Context(), false, w.ids("d")...))
		a.contend("job")
		d.contend("other")
		time.Sleep(32 * time.Second)
		isHeld := func(lease string) bool { return w.judge.holder(lease) != nil }
		assert.Equal(t, "both groups grant", isHeld("job") && isHeld("other"), true)

		w.heal()
		assert.Must(t, d.node.Join(t.Context(), a.at.String()))
		a.wantProblem(ProblemConflict, "one on a, b, c and one on d")
		d.wantProblem(ProblemConflict, "one on a, b, c and one on d")
		time.Sleep(40 * time.Second)
		assert.Equal(t, "a group grants", isHeld("job") || isHeld("other"), false)
		_, err := a.group.Status(t.Context())
		wantText(t, err, ErrUnavailable, "two unrelated groups")
		_, err = a.group.TryAcquire(t.Context(), "job", "one")
		wantText(t, err, ErrUnavailable, "two unrelated groups")
		status, _ := d.group.Status(t.Context())
		assert.Equal(t, "the voters of d's group", len(status.Voters), 1)

		d.wipe()
		d.start()
		time.Sleep(25 * time.Second)
		assert.Equal(t, "the remaining group grants before the other's leases have expired", isHeld("job"), false)
		w.wantTakeover(8*time.Second, nil)
	})
}

func TestStartChecksItsSettings(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, node *selkie.Node) {
		for text, cfg := range map[string]Config{
			"from 3s to 30s, not 2s":   {TTL: 2 * time.Second},
			"from 3s to 30s, not 31s":  {TTL: 31 * time.Second},
			"1, 3 or 5 voters, not 2":  {Voters: []string{"x", "y"}},
			`has "x" twice`:            {Voters: []string{"x", "y", "x"}},
			"1 to 128 bytes of UTF-8":  {Voters: []string{strings.Repeat("x", 129)}},
			`"a", is in the list of v`: {Voters: abc},
		} {
			_, err := Start(node, cfg)
			wantText(t, err, ErrInvalid, text)
		}
		group, err := Start(node, Config{})
		assert.Must(t, err)
		_, err = Start(node, Config{})
		wantText(t, err, nil, "has a Group already")
		assert.Must(t, group.Close(t.Context()))
		assert.Must(t, group.Close(t.Context()))

		group, err = Start(node, Config{})
		assert.Must(t, err)
		time.AfterFunc(time.Second, func() { node.Close() })
		work := func(context.Context, *Lease) error { return assert.ErrTest }
		assert.WantError(t, "Lead when the node closes", group.Lead(t.Context(), "job", work), selkie.ErrClosed)
		_, err = Start(node, Config{})
		assert.WantError(t, "a closed node", err, selkie.ErrClosed)

		for _, format := range []selkie.Wire{selkie.WireFoca, selkie.WireFocaPostcard} {
			_, err = Start(nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1", func(c *selkie.Config) { c.Wire = format }), Config{})
			assert.WantError(t, "the format "+format.String(), err, errors.ErrUnsupported)
		}
	}, func(c *selkie.Config) { c.Name = "a" })
}
