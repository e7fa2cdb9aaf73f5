package selkie

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestSteppedClockIsToldFromOneThatIsSlewed(t *testing.T) {
	var c clockSteps
	monotonic, wall := time.Duration(0), time.Duration(0)
	for _, c2 := range []struct{ moved, want time.Duration }{
		{0, 0}, {time.Hour, time.Hour}, {0, 0}, {100 * time.Millisecond, 0}, {-time.Hour, -time.Hour}, {-100 * time.Millisecond, 0}, {0, 0},
	} {
		monotonic += 5 * time.Second
		wall += 5*time.Second + c2.moved
		if got := c.next(wall, monotonic); got != c2.want {
			t.Errorf("after %v the clock was stepped by %v, want %v", monotonic, got, c2.want)
		}
	}
	for range 10_000 { // a tenth faster, for long
		monotonic += 5 * time.Second
		wall += 5500 * time.Millisecond
		if got := c.next(wall, monotonic); got != 0 {
			t.Fatalf("slewed, and a step of %v", got)
		}
	}
}

// TestSlowOwnerLearnsWhatWasLost, and a message that was sent to it alone is not
// lost because of broadcasts.
func TestSlowOwnerLearnsWhatWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		slow := make(chan struct{})
		said := make(chan string, 10)
		node := start(t, network, addr(0), func(c *Config) { c.EventBuffer = 10 })
		receive(node, func(m Message) {
			if m.Kind == KindBroadcast {
				<-slow
			} else {
				said <- string(m.Payload)
			}
		})
		other := start(t, network, addr(1), seeds(addr(0)))
		time.Sleep(5 * time.Second)
		for i := range 31 { // one is being handled, ten wait
			if err := other.Broadcast(fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if err := other.Send(t.Context(), node.Self().ID, []byte("important")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := problemOf(node, ProblemLost); !strings.HasSuffix(got, "start: 20 broadcasts") {
			t.Errorf("it says %q, %+v", got, node.Stats())
		}
		close(slow)
		time.Sleep(time.Second)
		if len(said) != 1 || <-said != "important" {
			t.Errorf("%d more messages came", len(said))
		}
		if time.Sleep(problemMemory); problemOf(node, ProblemLost) != "" {
			t.Errorf("it says still %q", problemOf(node, ProblemLost))
		}
	})
}

func TestIsolatedWhenSeveralFellSilentTogether(t *testing.T) {
	nobody := func(swim.Addr) bool { return false }
	for _, c := range []struct {
		name string
		// last is in which round each member was heard last.
		last []int
		left func(swim.Addr) bool
		want bool
	}{
		{"alone from the beginning", nil, nobody, false},
		{"the survivor of two", []int{20}, nobody, false},
		{"the survivor of three", []int{20, 20}, nobody, false},
		{"one of four", []int{20, 18, 16}, nobody, true},
		{"one of many", []int{20, 20, 20, 20, 19, 19, 15, 12, 3}, nobody, true},
		{"one after another died", []int{20, 14, 3}, nobody, false},
		{"one said goodbye", []int{20, 20, 20}, func(at swim.Addr) bool { return at == memberAt(1).ID.Addr() }, false},
	} {
		var i isolation
		isolated := false
		for round := range 100 {
			for n, last := range c.last {
				if round <= last {
					i.received(memberAt(n).ID.Addr())
				}
			}
			found := i.next(c.left)
			if found && round < 20+silentRounds-1 {
				t.Errorf("%s: isolated in round %d", c.name, round)
			}
			if isolated && !found {
				t.Errorf("%s: no longer isolated in round %d, though nobody was heard", c.name, round)
			}
			isolated = found
		}
		if isolated != c.want {
			t.Errorf("%s: isolated %v, want %v", c.name, isolated, c.want)
		}
		i.received(memberAt(9).ID.Addr())
		if i.next(c.left) {
			t.Errorf("%s: isolated though somebody was heard", c.name)
		}
	}
}

func problemOf(n *Node, kind ProblemKind) string {
	for _, p := range n.Problems() {
		if p.Kind == kind {
			return p.Text
		}
	}
	return ""
}

// cut has everything lost that goes to or from an address.
func cut(network *mem.Network, at netip.AddrPort) {
	isCut := func(from, to netip.AddrPort) bool { return from == at || to == at }
	network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
}

// TestNodeThatIsCutOffSaysSo also after it has declared the others down, in clusters
// of the smallest size for which it can be known, and larger ones.
func TestNodeThatIsCutOffSaysSo(t *testing.T) {
	for _, size := range []int{4, 31} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			nodes := cluster(t, network, size)
			time.Sleep(time.Minute)
			for _, n := range nodes {
				if all := n.Problems(); len(all) > 0 {
					t.Errorf("of %d, all well: %v", size, all)
				}
			}
			cut(network, nodes[1].Self().Addr())
			time.Sleep(12 * time.Second)
			for range 10 {
				if problemOf(nodes[1], ProblemIsolated) == "" {
					t.Errorf("of %d, cut off: %v", size, nodes[1].Problems())
				}
				time.Sleep(time.Minute)
			}
			if all := nodes[0].Problems(); len(all) > 0 {
				t.Errorf("the others of %d: %v", size, all)
			}
			cut(network, netip.AddrPort{})
			time.Sleep(2 * time.Minute)
			for _, n := range nodes {
				if all := n.Problems(); len(all) > 0 {
					t.Errorf("of %d, healed: %v", size, all)
				}
			}
		})
	}
}

func TestIsolationBeginsAfterSilentRoundsAndLastsUntilAPacket(t *testing.T) {
	var i isolation
	left := false
	rounds := func(count int) (isolated bool) {
		for range count {
			isolated = i.next(func(swim.Addr) bool { return left })
		}
		return isolated
	}
	i.received(ann.Addr())
	i.received(ben.Addr())
	rounds(silentRounds)
	i.received(eve.Addr())
	assert.Equal(t, "a round too early", rounds(silentRounds), false)
	assert.Equal(t, "in time", rounds(1), true)
	left = true
	assert.Equal(t, "without a packet", rounds(1), true)
}

func TestDiagnosisRunsOnceInAPeriodWithoutWakingTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diagnosis{env: newEnv(nil), period: time.Second, problems: newProblems(nil), losses: func() []loss { return nil }}
		const turn = 450 * time.Millisecond
		for range 100 {
			if d.run(false, viewOf(0)); d.due <= d.clock().Add(turn) {
				t.Fatalf("at %v it is due at %v, before the next turn", d.clock(), d.due)
			}
			time.Sleep(turn)
		}
		assert.Equal(t, "rounds in 45 s", d.isolation.round, 46)
	})
}

func TestDiagnosisReportsAndEndsProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diagnosis{env: newEnv(nil), period: time.Second, hasLeft: func(swim.Addr) bool { return false }, problems: newProblems(nil), losses: func() []loss { return nil }}
		log := assert.LogOf(&d.problems.log, slog.LevelInfo)
		run := func(left bool) {
			time.Sleep(d.period)
			d.run(left, viewOf(0))
		}
		d.isolation.isolated = true
		run(false)
		log.Want(t, "cut off")
		run(true)
		log.Want(t, "problem solved")
		d.steps.ahead = smallStep
		run(true)
		d.steps.ahead = -smallStep
		run(true)
		log.Want(t, "stepped back by 1s")
		time.Sleep(problemLogEvery)
		run(true)
		log.Want(t, "stepped forward by 1s")
	})
}
