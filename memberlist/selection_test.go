package memberlist

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

type selector func(all []*NodeState) ([]*NodeState, *NodeState)

func (s selector) SelectNodes(all []*NodeState) ([]*NodeState, *NodeState) { return s(all) }

// selecting is the option for a delegate that selects by names.
func selecting(first string, pool ...string) func(*machine) {
	return func(m *machine) {
		m.conf.NodeSelection = selector(func(all []*NodeState) (_ []*NodeState, chosen *NodeState) {
			if i := slices.IndexFunc(all, func(n *NodeState) bool { return n.Name == first }); i >= 0 {
				chosen = all[i]
			}
			return slices.DeleteFunc(all, func(n *NodeState) bool { return !slices.Contains(pool, n.Name) }), chosen
		})
	}
}

// countSent counts what a tap has seen, by kind and then by the name of the receiver.
func countSent(t *testing.T, wire *tap, all []*machine) map[string]map[string]int {
	t.Helper()
	counts := map[string]map[string]int{"probe": {}, "updates": {}, "broadcast": {}, "push/pull": {}}
	for _, sent := range wire.take() {
		to := all[slices.IndexFunc(all, func(m *machine) bool { return m.link.addr.String() == sent.to })].conf.Name
		if sent.isStream {
			if mlwire.Kind(sent.data[0]) == mlwire.PushPull {
				counts["push/pull"][to]++
			}
			continue
		}
		messages, err := new(mlwire.Layers).ParseDatagram(nil, sent.data)
		if err != nil {
			t.Fatal(err)
		}
		switch messages[0].Kind {
		case mlwire.User:
			counts["broadcast"][to]++
		case mlwire.Alive, mlwire.Suspect, mlwire.Dead:
			counts["updates"][to]++
		default:
			counts["probe"][to]++
		}
	}
	return counts
}

// busyMinutes lets a member with a broadcast for everybody change its metadata for two minutes in a
// cluster of eight, and returns its traffic.
func busyMinutes(t *testing.T, options ...func(*machine)) (counts map[string]map[string]int) {
	inWorld(t, func(t *testing.T, w *world) {
		var wire tap
		all := w.cluster(7)
		m := w.start(7, append(options, wire.attach, func(m *machine) {
			m.conf.PushPullInterval, m.broadcasts = 3*time.Second, func() [][]byte { return [][]byte{{1}} }
		})...)
		w.join(m, all[0])
		time.Sleep(time.Second)
		wire.take()
		for range 40 {
			m.meta.Add(1)
			go func() { _ = m.UpdateNode(time.Second) }() // without receivers it takes longer
			time.Sleep(3 * time.Second)
		}
		synctest.Wait()
		counts = countSent(t, &wire, all)
		if m.NumMembers() != 8 || m.leaves.Load() > 0 {
			t.Errorf("%v after %d deaths", m.Members(), m.leaves.Load())
		}
	})
	return counts
}

func receivers(counts map[string]int) string { return fmt.Sprint(slices.Sorted(maps.Keys(counts))) }

func TestSelectionGovernsGossipAndPushPullButNotProbes(t *testing.T) {
	counts := busyMinutes(t, selecting("", "m1", "m2", "m7"))
	for _, kind := range []string{"updates", "broadcast", "push/pull"} {
		if receivers(counts[kind]) != "[m1 m2]" {
			t.Errorf("%s: %v", kind, counts[kind])
		}
	}
	if len(counts["probe"]) != 7 {
		t.Errorf("probes: %v", counts["probe"])
	}
}

func TestFirstIsInEveryRoundAndCountsAsOne(t *testing.T) {
	counts := busyMinutes(t, selecting("m6", "m1", "m2", "m3"))
	if c := counts["broadcast"]; c["m6"] < 590 || c["m1"]+c["m2"]+c["m3"] != 2*c["m6"] || len(c) != 4 {
		t.Errorf("broadcasts: %v", c)
	}
	if c := counts["updates"]; c["m6"] < max(c["m1"], c["m2"], c["m3"], 40) || len(c) != 4 {
		t.Errorf("updates: %v", c)
	}
	if c := counts["push/pull"]; receivers(c) != "[m6]" {
		t.Errorf("push/pulls: %v", c)
	}
}

func TestEmptyOrBlockedSelectionStopsNeitherJoinNorProbes(t *testing.T) {
	blocked := func(m *machine) {
		m.conf.NodeSelection = selector(func(all []*NodeState) ([]*NodeState, *NodeState) {
			time.Sleep(10 * time.Minute)
			return all, nil
		})
	}
	for _, option := range []func(*machine){selecting(""), blocked} {
		if c := busyMinutes(t, option); len(c["updates"])+len(c["broadcast"])+len(c["push/pull"]) > 0 || len(c["probe"]) != 7 {
			t.Error(c)
		}
	}
}

func TestPushPullNodesIsTheNumberOfPartners(t *testing.T) {
	long.Only(t)
	for nodes, want := range map[int]int{-1: 1, 0: 1, 3: 3, 100: 7} {
		counts, total := busyMinutes(t, func(m *machine) { m.conf.PushPullNodes = nodes })["push/pull"], 0
		for _, n := range counts {
			total += n
		}
		if total < 38*want || total > 40*want || total%want != 0 {
			t.Errorf("PushPullNodes %d: in about 39 rounds %v", nodes, counts)
		}
	}
}

func TestSelectionMayCallItsMember(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var (
			self atomic.Pointer[machine]
			seen atomic.Int64
		)
		m := w.start(1, func(m *machine) {
			m.conf.NodeSelection = selector(func(all []*NodeState) ([]*NodeState, *NodeState) {
				seen.Store(int64(self.Load().NumMembers()))
				return all, nil
			})
		})
		self.Store(m)
		if err := w.join(m, w.start(0)).UpdateNode(time.Second); err != nil || seen.Load() != 2 {
			t.Error(err, seen.Load())
		}
	})
}

// mixedRig knows b, which is alive, the suspect c, and d, which has left.
func mixedRig(t *testing.T) *rig {
	r := newRig(t)
	for _, name := range []string{"b", "c", "d"} {
		r.hear("alive", member(name, 3))
	}
	r.hear("suspect from b", member("c", 3))
	r.hear("left", member("d", 3))
	return r
}

func TestSelectionGetsRealStatesAndTheRecentlyDead(t *testing.T) {
	r := mixedRig(t)
	describe := func() (lines []string) {
		for _, n := range r.nodeStates() {
			lines = append(lines, fmt.Sprint(n.Name, " ", stateNames[n.State], " ", n.Incarnation, " ", n.DeadOrLeft(), " ", string(n.Meta)))
		}
		slices.Sort(lines)
		return lines
	}
	want := []string{"a alive 1 false m", "b alive 3 false m", "c suspect 3 false m", "d left 3 true m"}
	if got := describe(); !slices.Equal(got, want) {
		t.Error(got)
	}
	r.now = r.now.Add(time.Hour)
	if got := describe(); !slices.Equal(got, want[:3]) || time.Since(r.nodeStates()[1].StateChange) < time.Hour {
		t.Error("an hour later:", got)
	}
}

func TestUnfitRepeatedAndMadeUpMembersAreNotDrawn(t *testing.T) {
	r := mixedRig(t)
	pool := slices.Concat(r.nodeStates(), r.nodeStates(), []*NodeState{nil, {Node: Node{Name: "x"}}})
	for _, first := range pool {
		active := r.draw(selection{pool, first}, 9, swim.State.Active)
		alive := r.draw(selection{pool, first}, 1, func(s swim.State) bool { return s == swim.Alive })
		if len(active) != 2 || active[0] == active[1] || len(alive) != 1 || alive[0].Name != "b" {
			t.Errorf("with %v first: %d active, %d alive", first, len(active), len(alive))
		}
	}
}

func TestRefutationIsAChangeOfState(t *testing.T) {
	r := mixedRig(t)
	r.now = r.now.Add(time.Hour)
	r.hear("alive", member("c", 4))
	for _, n := range r.nodeStates() {
		if n.Name == "c" && (n.State != StateAlive || time.Since(n.StateChange) > time.Minute) {
			t.Errorf("%+v", *n)
		}
	}
}

func TestFirstGetsEachRoundOfBroadcastsThoughItsWritesAreSlow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, overTCP)
		w.join(w.start(3, overTCP, chatty, selecting("m0", "m1", "m2"), gated(func(addr string) error {
			if addr == all[0].link.addr.String() {
				time.Sleep(3 * time.Second)
			}
			return nil
		})), all[1])
		if time.Sleep(time.Minute); all[0].messages.Load() < all[1].messages.Load()*9/10 || all[1].messages.Load() < 100 {
			t.Error(all[0].messages.Load(), "for the first,", all[1].messages.Load(), "for another")
		}
	})
}

func TestFirstWhoseWritesHangLeavesBroadcastsToOthers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, overTCP)
		w.join(w.start(3, overTCP, chatty, selecting("m0", "m1", "m2"), gated(func(addr string) error {
			if addr == all[0].link.addr.String() {
				time.Sleep(10 * time.Minute)
			}
			return nil
		})), all[1])
		if time.Sleep(30 * time.Second); all[1].messages.Load() < 100 {
			t.Error(all[1].messages.Load())
		}
	})
}
