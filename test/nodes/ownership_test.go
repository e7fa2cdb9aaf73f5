package nodes

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// snapshots records what a watcher of ownership yields.
type snapshots struct {
	mu      sync.Mutex
	all     []selkie.Ownership
	counted int
}

func recordSnapshots(sequence iter.Seq[selkie.Ownership]) *snapshots {
	s := new(snapshots)
	go func() {
		for o := range sequence {
			s.mu.Lock()
			s.all = append(s.all, o)
			s.mu.Unlock()
		}
	}()
	synctest.Wait()
	return s
}

// countNew returns how many snapshots have come since its last call.
func (s *snapshots) countNew() int {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	count := len(s.all) - s.counted
	s.counted = len(s.all)
	return count
}

func (s *snapshots) latest() selkie.Ownership {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[len(s.all)-1]
}

func someKeys() (keys []string) {
	for i := range 100 {
		keys = append(keys, fmt.Sprint("key-", i))
	}
	return keys
}

func identitiesOf(members []selkie.Member) (ids []selkie.ID) {
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

func countOwned(o selkie.Ownership) int {
	return len(slices.DeleteFunc(someKeys(), func(key string) bool { return !o.Owns(key, 1) }))
}

func wantSameOwners(t *testing.T, when string, o selkie.Ownership, owners func(string, int) []selkie.Member) {
	t.Helper()
	for _, key := range someKeys() {
		if got, want := identitiesOf(o.Owners(key, 2)), identitiesOf(owners(key, 2)); !slices.Equal(got, want) {
			t.Fatalf("%s: the snapshot gives %s to %v, want %v", when, key, got, want)
		}
	}
}

func TestSnapshotComesOnlyWhenKeysCanHaveMoved(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		n, other := nodes[0], nodes[1]
		all, web := recordSnapshots(n.WatchOwners(t.Context())), recordSnapshots(n.WatchOwnersOf(t.Context(), "web"))
		service := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:80")}
		start := func(i int, tags map[string]string) *selkie.Node {
			return nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Tags = tags })
		}
		for _, step := range []struct {
			what     string
			do       func() error
			all, web int
		}{
			{"the start", func() error { return nil }, 1, 1},
			{"an offer", func() error { return other.Offer(service) }, 0, 1},
			{"another tag", func() error { return other.SetTag("role", "cache") }, 0, 0},
			{"a failure", func() error { service.Failure = "refused"; return other.Offer(service) }, 0, 0},
			{"a refuted suspicion", func() error { return suspectOnce(network, n, other) }, 0, 0},
			{"a member without a weight", func() error { start(3, map[string]string{"weight": "0"}); return nil }, 0, 0},
			{"a weight", func() error { return other.SetTag("weight", "3") }, 1, 1},
			{"a zone", func() error { return other.SetTag("zone", "north") }, 1, 1},
			{"a drain", func() error { return other.Drain("") }, 1, 1},
			{"its end", other.Resume, 1, 1},
			{"our own offer", func() error { return n.Offer(service) }, 0, 1},
			{"a withdrawal", func() error { return other.Withdraw("web") }, 0, 1},
			{"a join", func() error { start(4, nil); return nil }, 1, 0},
			{"a crash", nodes[2].Close, 1, 0},
			{"a leave", func() error { return other.Leave(t.Context()) }, 1, 0},
			{"forgetting it", func() error { return n.Forget(other.Self().ID) }, 0, 0},
			{"our own leave", func() error { return n.Leave(t.Context()) }, 1, 1},
			{"our return", func() error { return n.Join(t.Context(), parttest.Addr(4)) }, 1, 1},
		} {
			assert.Must(t, step.do())
			time.Sleep(15 * time.Second)
			assert.Equal(t, "snapshots after "+step.what, []int{all.countNew(), web.countNew()}, []int{step.all, step.web})
			wantSameOwners(t, step.what, all.latest(), n.Owners)
			wantSameOwners(t, step.what, web.latest(), func(key string, count int) []selkie.Member { return n.OwnersOf("web", key, count) })
		}
	})
}

// suspectOnce silences a member until a node suspects it.
func suspectOnce(network *mem.Network, n, silent *selkie.Node) error {
	at := silent.Self().Addr()
	cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
	defer cutWhere(network, nil)
	for range 1000 {
		if m, _ := n.Member(at); m.State == selkie.Suspect {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return fmt.Errorf("%v was not suspected", at)
}

func TestFirstSnapshotWaitsUntilTheNodeIsReady(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		at := netip.MustParseAddrPort(parttest.Addr(3))
		cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
		n := nodetest.Start(t, network, at.String(), nodetest.Seeds(parttest.Addr(0)))
		seen := recordSnapshots(n.WatchOwners(t.Context()))
		time.Sleep(3 * time.Second)
		assert.Equal(t, "snapshots while no seed answers", seen.countNew(), 0)
		cutWhere(network, nil)
		time.Sleep(10 * time.Second)
		assert.Equal(t, "snapshots after the join", seen.countNew(), 1)
		wantSameOwners(t, "after the join", seen.latest(), nodes[0].Owners)
	})
}

func TestNodeThatStartsDrainedLearnsFromWhomItGainsKeys(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		theirs := recordSnapshots(nodes[0].WatchOwners(t.Context())).latest()
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Drained = "starting" })
		seen := recordSnapshots(n.WatchOwners(t.Context()))
		assert.Must(t, n.WaitReady(t.Context()))
		before := seen.latest()
		assert.Must(t, n.Resume())
		now := seen.latest()
		assert.Equal(t, "it owns keys before and after", []bool{countOwned(before) > 0, countOwned(now) > 0}, []bool{false, true})
		for _, key := range someKeys() {
			var want [2][]selkie.ID
			if now.Owns(key, 1) {
				want = [2][]selkie.ID{identitiesOf(theirs.Owners(key, 1)), {n.Self().ID}}
			}
			from, to := now.Moved(before, key, 1)
			assert.Equal(t, "move of "+key, [2][]selkie.ID{identitiesOf(from), identitiesOf(to)}, want)
		}
	})
}

func TestMemberThatRestartsGainsItsKeysAgain(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 3, func(t *testing.T, r *nodetest.Rack) {
		seen, old := recordSnapshots(r.Nodes[0].WatchOwners(t.Context())), r.Nodes[1].Self().ID
		before := seen.latest()
		assert.Must(t, r.Nodes[1].Close())
		r.Start(1)
		time.Sleep(10 * time.Second)
		assert.Equal(t, "snapshots", seen.countNew(), 2)
		for _, key := range someKeys() {
			var want [2][]selkie.ID
			if slices.Contains(identitiesOf(before.Owners(key, 2)), old) {
				want = [2][]selkie.ID{{old}, {r.Nodes[1].Self().ID}}
			}
			from, to := seen.latest().Moved(before, key, 2)
			assert.Equal(t, "move of "+key, [2][]selkie.ID{identitiesOf(from), identitiesOf(to)}, want)
		}
	})
}

func TestNodeThatWasCutOffGainsItsKeysAgain(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 4, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		n := nodes[3]
		at, seen := n.Self().Addr(), recordSnapshots(n.WatchOwners(t.Context()))
		before := seen.latest()
		cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
		time.Sleep(2 * time.Minute)
		assert.Equal(t, "it is ready", n.Ready() == nil, false)
		assert.Equal(t, "keys that it owns while it is cut off", countOwned(seen.latest()), len(someKeys()))
		late := recordSnapshots(n.WatchOwners(t.Context()))
		assert.Equal(t, "snapshots of a watcher that starts meanwhile", late.countNew(), 0)

		cutWhere(network, nil)
		time.Sleep(time.Minute)
		wantSameOwners(t, "after the return", seen.latest(), nodes[0].Owners)
		wantSameOwners(t, "for the late watcher", late.latest(), nodes[0].Owners)
		for _, key := range someKeys() {
			_, to := seen.latest().Moved(before, key, 1)
			assert.Equal(t, "it has gained "+key, len(to) == 1 && to[0].Self, before.Owns(key, 1))
		}
	})
}

func TestSlowWatcherSkipsToTheLatestSnapshot(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		next, stop := iter.Pull(a.WatchOwners(t.Context()))
		defer stop()
		first, _ := next()
		owned := countOwned(first)
		for weight := range 2000 { // more than a watcher of events may be behind
			assert.Must(t, a.SetTag("weight", fmt.Sprint(weight)))
		}
		latest, _ := next()
		wantSameOwners(t, "after many changes", latest, a.Owners)
		assert.Equal(t, "keys in the first snapshot", countOwned(first), owned)
		assert.Equal(t, "lost events", a.Stats().EventsLost, 0)

		assert.Must(t, a.Leave(t.Context()))
		assert.Must(t, a.Close())
		last, ok := next()
		assert.Equal(t, "the last snapshot has only the other member", identitiesOf(last.Owners("key", 2)), []selkie.ID{b.Self().ID})
		_, more := next()
		assert.Equal(t, "snapshots after Close", []bool{ok, more}, []bool{true, false})
	})
}

func TestWatchOfOwnersEnds(t *testing.T) {
	t.Parallel()
	var book *assert.LogBook
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		count := func(s iter.Seq[selkie.Ownership]) int { return len(slices.Collect(s)) }
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.Equal(t, "snapshots until the context ends", count(n.WatchOwners(ctx)), 1)
		assert.Equal(t, "snapshots after that", count(n.WatchOwners(ctx)), 0)
		assert.Equal(t, "snapshots of an invalid service", count(n.WatchOwnersOf(t.Context(), "Web")), 0)
		assert.Must(t, n.Leave(t.Context()))
		time.AfterFunc(time.Second, func() { n.Close() })
		assert.Equal(t, "snapshots of a node that is closed before it is ready", count(n.WatchOwners(t.Context())), 0)
		synctest.Wait()
		book.Want(t, "is not a valid service name")
	}, func(c *selkie.Config) { book = assert.LogOf(&c.Log, slog.LevelError) })
}

func TestSnapshotsFollowAMassJoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = 40 // more than a page of the view
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		var nodes []*selkie.Node
		var seen []*snapshots
		for i := range size {
			nodes = append(nodes, nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0))))
			seen = append(seen, recordSnapshots(nodes[i].WatchOwners(t.Context())))
		}
		nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == size && n.Ready() == nil })
		for _, s := range seen {
			wantSameOwners(t, "after the join", s.latest(), nodes[0].Owners)
			if count := s.countNew(); count > size {
				t.Errorf("%d snapshots for %d members", count, size)
			}
		}
	})
}

// lastSource returns from whom the node has last gained a key since the snapshot with a number, or
// zero.
func (s *snapshots) lastSource(since int, key string) (source netip.AddrPort) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := since + 1; i < len(s.all); i++ {
		if from, to := s.all[i].Moved(s.all[i-1], key, 1); len(to) > 0 && to[0].Self {
			source = from[0].Addr()
		}
	}
	return source
}

func TestReturnFromAPartitionIsAMoveFromTheOwnerOnTheOtherSide(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, c := range []struct{ size, away int }{{4, 1}, {6, 3}, {9, 3}} {
		nodetest.OnLAN(t, c.size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			away, stayer := nodes[c.size-c.away:], nodes[0]
			var seen []*snapshots
			for _, n := range away {
				seen = append(seen, recordSnapshots(n.WatchOwners(t.Context())))
			}
			first := away[0].Self().Addr()
			cutWhere(network, func(from, to netip.AddrPort) bool { return (from.Compare(first) < 0) != (to.Compare(first) < 0) })
			time.Sleep(2 * time.Minute)
			standIns, since := make(map[string]netip.AddrPort), make([]int, len(away))
			for _, key := range someKeys() {
				standIns[key] = stayer.Owners(key, 1)[0].Addr()
			}
			for i := range away {
				since[i] = seen[i].countNew() - 1
			}
			cutWhere(network, nil)
			time.Sleep(2 * time.Minute)
			for i, n := range away {
				for _, key := range someKeys() {
					if got := seen[i].lastSource(since[i], key); n.Owners(key, 1)[0].Self && got != standIns[key] {
						t.Fatalf("%d of %d: %v has %s back from %v, want %v", c.away, c.size, n.Self().Addr(), key, got, standIns[key])
					}
				}
			}
		})
	}
}

// Otherwise one member with a bad network would make the whole cluster load all its keys again.
func TestReturnOfOneMemberMovesOnlyItsOwnKeysAtTheOthers(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			at, seen := nodes[size-1].Self().Addr(), recordSnapshots(nodes[0].WatchOwners(t.Context()))
			cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
			time.Sleep(2 * time.Minute)
			since := seen.countNew() - 1
			cutWhere(network, nil)
			time.Sleep(2 * time.Minute)
			for _, key := range someKeys() {
				assert.Equal(t, "source of "+key, seen.lastSource(since, key), netip.AddrPort{})
			}
		})
	}
}

func TestBothMembersOfAPairRegainTheirKeysAfterAPartition(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		var seen []*snapshots
		for _, n := range nodes {
			seen = append(seen, recordSnapshots(n.WatchOwners(t.Context())))
		}
		cutWhere(network, func(_, _ netip.AddrPort) bool { return true })
		time.Sleep(time.Minute)
		since := []int{seen[0].countNew() - 1, seen[1].countNew() - 1}
		cutWhere(network, nil)
		time.Sleep(time.Minute)
		for i, n := range nodes {
			for _, key := range someKeys() {
				if n.Owners(key, 1)[0].Self {
					assert.Equal(t, "source of "+key, seen[i].lastSource(since[i], key), nodes[1-i].Self().Addr())
				}
			}
		}
	})
}

func TestRefutedSuspicionMovesKeysOnlyInAPair(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 3} {
		nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			n := nodes[size-1]
			at := n.Self().Addr()
			seen := recordSnapshots(n.WatchOwners(t.Context()))
			seen.countNew()
			cutWhere(network, func(from, to netip.AddrPort) bool { return from == at || to == at })
			time.Sleep(3500 * time.Millisecond)
			cutWhere(network, nil)
			time.Sleep(time.Minute)
			assert.Equal(t, "it has refuted a suspicion", n.Self().Incarnation > 0, true)
			assert.Equal(t, fmt.Sprint("keys have moved among ", size), seen.countNew() > 0, size == 2)
		})
	}
}
