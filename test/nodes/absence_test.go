package nodes

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
)

// A weekend is a cluster in which most members are replaced while one is away. The member at the
// first address returns.
type weekend struct {
	t       *testing.T
	network *simnet.Network
	cfg     selkie.Config
	dir     string
	skew    atomic.Int64 // of the wall clock of the member that returns

	away    *selkie.Node
	ghosts  []*selkie.Node
	present []*selkie.Node
	events  []*nodetest.Recorder // of the present members
}

const (
	ghostCount = 5
	// shortMemory is after how long the members of a weekend forget one that is down.
	shortMemory = 10 * time.Second
)

// newWeekend starts the member that will be away, the ghosts, and some members that survive.
func newWeekend(t *testing.T, survivors int, configure ...func(*selkie.Config)) *weekend {
	t.Helper()
	w := &weekend{t: t, network: nodetest.NewSimulatedLAN(), dir: t.TempDir()}
	w.cfg = selkie.Config{Protocol: swim.Config{ForgetAfter: shortMemory}, Keys: []selkie.Key{selkie.NewKey()}}
	w.cfg.Seeds = []string{parttest.Addr(10), parttest.Addr(20), parttest.Addr(30)}
	for _, f := range configure {
		f(&w.cfg)
	}
	for i := range ghostCount {
		w.ghosts = append(w.ghosts, w.start(10+i))
		assert.Must(t, w.ghosts[i].Offer(nodetest.Web))
	}
	for i := range survivors {
		w.present = append(w.present, w.start(20+i))
	}
	w.boot()
	time.Sleep(70 * time.Second)
	nodetest.WantStates(t, w.away, selkie.Alive, 1+ghostCount+survivors)
	return w
}

func (w *weekend) start(host int) *selkie.Node {
	return nodetest.Start(w.t, w.network, parttest.Addr(host), func(c *selkie.Config) {
		c.Protocol, c.Keys, c.Seeds = w.cfg.Protocol, w.cfg.Keys, w.cfg.Seeds
	})
}

// boot starts the member that is away with its data directory.
func (w *weekend) boot() {
	cfg := w.cfg
	cfg.DataDir, cfg.Transport = w.dir, w.network.Host(hostAt(0)).Listen()
	now := func() time.Time { return time.Now().Add(time.Duration(w.skew.Load())) }
	var err error
	w.away, err = nodetest.StartWith(w.t, testhook.Hooks{Now: now}, cfg)
	assert.Must(w.t, err)
}

// replaceGhosts switches the machines of the ghosts off, and starts new members.
func (w *weekend) replaceGhosts() {
	for _, n := range w.ghosts {
		_ = n.Leave(w.t.Context()) // Members that leave together may not confirm each other's handover.
		assert.Must(w.t, n.Close())
		w.network.Host(n.Self().Addr()).PowerOff()
	}
	time.Sleep(shortMemory + 2*time.Second)
	w.present = append(w.present, w.start(30), w.start(31))
	for _, n := range w.present {
		w.events = append(w.events, nodetest.Record(w.t, n))
	}
}

// suspend stops the member for some time, during which the ghosts are replaced. If isBuffered, the
// packets for it wait in its socket.
func (w *weekend) suspend(d time.Duration, isBuffered bool, atEnd func()) {
	isCut := nodetest.Around(parttest.Addr(0))
	if isBuffered {
		isCut = nodetest.OutOf(parttest.Addr(0))
	}
	nodetest.Cut(w.network, simnet.UDP|simnet.TCP, isCut)
	go w.replaceGhosts()
	nodetest.OnLoop(w.t, w.away, func() {
		time.Sleep(d)
		w.network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		atEnd()
	})
}

// wantAgreement checks that all members list exactly the living within some time, and that the
// ghosts never spread.
func (w *weekend) wantAgreement(within time.Duration) {
	w.t.Helper()
	all := append([]*selkie.Node{w.away}, w.present...)
	for _, wait := range []time.Duration{within, time.Minute} {
		time.Sleep(wait)
		for _, n := range all {
			assert.Must(w.t, n.Ready())
			nodetest.WantStates(w.t, n, selkie.Alive, len(all))
			nodetest.WantStates(w.t, n, selkie.Suspect, 0)
			assert.Equal(w.t, "endpoints", nodetest.Usable(n, nodetest.Web.Name), nil)
			assert.Equal(w.t, "stale answers", describe.StaleProblems(n), nil)
		}
	}
	for i, recorder := range w.events {
		for len(recorder.Events) > 0 {
			e := <-recorder.Events
			isGhost := slices.ContainsFunc(w.ghosts, func(n *selkie.Node) bool { return n.Self().Addr() == e.Member.Addr() })
			if isGhost && e.Member.State.Active() {
				w.t.Errorf("%v reports %v for the dead member %v", w.present[i].Self().Addr(), e.Kind, e.Member.Addr())
				break
			}
		}
	}
}

func TestOldDirectoryBringsNoMemberBack(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, test := range map[string]struct {
		survivors int
		hasLeft   bool
		skew      time.Duration
	}{
		"after a leave, among strangers":  {hasLeft: true},
		"after a crash, among strangers":  {},
		"with survivors and a slow clock": {survivors: 1, skew: -365 * 24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWeekend(t, test.survivors)
				if test.hasLeft {
					assert.Must(t, w.away.Leave(t.Context()))
				}
				assert.Must(t, w.away.Close())
				w.replaceGhosts()
				time.Sleep(time.Minute)
				w.skew.Store(int64(test.skew))
				w.boot()
				own := nodetest.Record(t, w.away)
				readyWithin(t, 3*time.Second, w.away)
				assert.Equal(t, "endpoints once it is ready", nodetest.Usable(w.away, nodetest.Web.Name), nil)
				w.wantAgreement(2 * time.Second)
				assert.Equal(t, "its own events about a ghost", own.Kinds(parttest.Addr(10)), "left forgotten")
			})
		})
	}
}

func TestSuspendedMemberBringsNoMemberBack(t *testing.T) {
	t.Parallel()
	long.Only(t)
	// A pause below a minute does not count as a suspension, so it stands for one during which the
	// clocks stand still.
	const unnoticed = 50 * time.Second
	for name, test := range map[string]struct {
		survivors          int
		pause, step        time.Duration
		isBuffered, isSeed bool
		within             time.Duration
	}{
		"a stopped process":                  {survivors: 1, pause: 5 * time.Minute, isBuffered: true, within: 5 * time.Second},
		"a machine that slept":               {pause: unnoticed, step: 7 * 24 * time.Hour, within: 5 * time.Second},
		"clocks that stood still":            {survivors: 3, pause: unnoticed, within: 15 * time.Second},
		"the same for a seed of strangers":   {pause: unnoticed, isSeed: true, within: time.Minute},
		"the same for a caller of strangers": {pause: unnoticed, within: 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWeekend(t, test.survivors, func(c *selkie.Config) {
					if test.isSeed {
						c.Seeds = append(c.Seeds, parttest.Addr(0))
					}
				})
				w.suspend(test.pause, test.isBuffered, func() { w.skew.Store(int64(test.step)) })
				w.wantAgreement(test.within)
			})
		})
	}
}

// The last packets before a sleep are read after it, and say nothing about who is alive then.
func TestPacketsFromBeforeASleepBringNoMemberBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeekend(t, 0)
		nodetest.OnLoop(t, w.away, func() {
			time.Sleep(2 * time.Second) // Each member is probed at least once in this time.
			nodetest.Cut(w.network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(0)))
			w.replaceGhosts()
			time.Sleep(20 * time.Second)
			w.network.Change(func(c *simnet.Conditions) { c.Cut = nil })
			w.skew.Store(int64(7 * 24 * time.Hour))
		})
		w.wantAgreement(5 * time.Second)
	})
}

func TestMemberThatDiedDuringAnAbsenceIsReportedDownAndNotServed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeekend(t, 2, func(c *selkie.Config) { c.Protocol.ForgetAfter = 0 })
		assert.Must(t, w.away.Close())
		for _, n := range w.ghosts {
			assert.Must(t, n.Close())
			time.Sleep(10 * time.Second)
		}
		w.boot()
		own := nodetest.Record(t, w.away)
		readyWithin(t, 3*time.Second, w.away)
		nodetest.WantStates(t, w.away, selkie.Down, ghostCount)
		w.wantAgreement(time.Second)
		events := own.About(parttest.Addr(10))
		if len(events) != 2 || events[0].Kind != selkie.EventDown || events[1].Kind != selkie.EventUpdated {
			t.Fatalf("its events about a ghost are %v, want down and updated", events)
		}
		assert.Equal(t, "the update has the earlier time of a witness", events[1].Member.Since.Before(events[0].Member.Since), true)
	})
}

func TestMemberThatReturnsBeforeItsNetworkDropsTheDeadOnceItIsBack(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWeekend(t, 2, func(c *selkie.Config) { c.Protocol.ForgetAfter = 0 })
		assert.Must(t, w.away.Close())
		for _, n := range w.ghosts {
			assert.Must(t, n.Close())
			time.Sleep(10 * time.Second)
		}
		nodetest.Cut(w.network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(0)))
		w.boot()
		time.Sleep(4 * time.Minute)
		nodetest.WantStates(t, w.away, selkie.Alive, 1)
		w.network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		nodetest.Settle(t, []*selkie.Node{w.away}, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == 3 })
		w.wantAgreement(3 * time.Second)
	})
}

// A seed that restarts without its data founds a cluster that knows nobody, but that does not make
// the old one dead.
func TestDismissedMembersAreFoundAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeekend(t, 0, func(c *selkie.Config) { c.Seeds, c.Protocol.ForgetAfter = []string{parttest.Addr(10)}, 0 })
		assert.Must(t, w.away.Leave(t.Context()))
		assert.Must(t, w.away.Close())
		w.cfg.Seeds = nil
		founder := w.start(30)
		w.cfg.Seeds = []string{parttest.Addr(30)}
		nodetest.Cut(w.network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
			isOld := func(at netip.AddrPort) bool { return at != hostAt(0) && at != hostAt(30) }
			return isOld(from) != isOld(to)
		})
		w.boot()
		readyWithin(t, 3*time.Second, w.away)
		nodetest.WantStates(t, w.away, selkie.Alive, 2)

		generations := make(map[selkie.ID]bool)
		for _, n := range w.ghosts {
			generations[n.Self().ID] = true
		}
		w.network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		nodetest.Settle(t, append([]*selkie.Node{w.away, founder}, w.ghosts...), func(n *selkie.Node) bool {
			return nodetest.Count(n, selkie.Alive) == 2+ghostCount
		})
		for _, n := range w.ghosts {
			if !generations[n.Self().ID] || n.Self().Incarnation > 0 {
				t.Errorf("%v had to refute or renew; the members were %v", n.Self(), slices.Collect(maps.Keys(generations)))
			}
		}
	})
}

func TestStepOfTheWallClockCausesNoEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeekend(t, 1)
		own, other := nodetest.Record(t, w.away), nodetest.Record(t, w.present[0])
		w.skew.Store(int64(8 * time.Hour))
		readyWithin(t, time.Second, w.away)
		time.Sleep(time.Minute)
		assert.Equal(t, "events", len(own.Events)+len(other.Events), 0)
	})
}

// A step looks like a sleep, after which the first packets are not to be trusted. That must not
// fail a probe, even in a pair, which has no relays.
func TestStepOfTheWallClockCausesNoSuspicion(t *testing.T) {
	t.Parallel()
	for name, blocked := range map[string]simnet.Protocols{"with TCP": 0, "without TCP": simnet.TCP} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var skew atomic.Int64
				network := nodetest.NewSimulatedLAN()
				nodetest.Cut(network, blocked, nodetest.Around(parttest.Addr(0)))
				now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
				stepped, err := nodetest.StartWith(t, testhook.Hooks{Now: now}, selkie.Config{Transport: network.Host(hostAt(0)).Listen()})
				assert.Must(t, err)
				other := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
				for range 20 {
					time.Sleep(5*time.Second + 50*time.Millisecond) // Each step meets another phase of the probes.
					skew.Add(int64(time.Hour))
				}
				time.Sleep(5 * time.Second)
				for _, n := range []*selkie.Node{stepped, other} {
					nodetest.WantStates(t, n, selkie.Alive, 2)
					assert.Equal(t, "failed probes", n.Stats().Protocol.ProbesFailed, 0)
				}
			})
		})
	}
}

// The outage begins soon after the start, when the member has not exchanged packets with all others
// yet.
func TestMemberThatIsBackListsTheOthers(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const size = 20
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		away := nodetest.Start(t, network, parttest.Addr(size), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(time.Second)
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(size)))
		time.Sleep(3 * time.Minute)
		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == size+1 })
		time.Sleep(10 * time.Second)
		nodetest.WantStates(t, away, selkie.Alive, size+1)
	})
}

func TestPartitionRestartsNobody(t *testing.T) {
	t.Parallel()
	const size = 6
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		var recorders []*nodetest.Recorder
		for _, n := range nodes {
			recorders = append(recorders, nodetest.Record(t, n))
		}
		isLeft := func(at netip.AddrPort) bool { return at.Compare(hostAt(size/2)) < 0 }
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool { return isLeft(from) != isLeft(to) })
		time.Sleep(2 * time.Minute)
		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == size })
		synctest.Wait()
		kinds := make(map[string]int)
		for _, recorder := range recorders {
			for len(recorder.Events) > 0 {
				e := <-recorder.Events
				kinds[fmt.Sprint(e.Kind, " ", e.Old != selkie.ID{})]++
			}
		}
		if kinds["restarted true"] > 0 || kinds["updated true"] == 0 || kinds["forgotten false"] > 0 {
			t.Errorf("the kinds of events, and whether they have an old identity: %v", kinds)
		}
	})
}

func hostAt(i int) netip.AddrPort { return netip.MustParseAddrPort(parttest.Addr(i)) }
