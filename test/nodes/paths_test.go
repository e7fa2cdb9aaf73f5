package nodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

// noticeTime is how soon a broken path has to be a problem.
const noticeTime = 15 * time.Second

func advertising(at string) func(*selkie.Config) { return func(c *selkie.Config) { c.Advertise = at } }

// pathProblems returns the problems of a node with its paths, as lines of kind and text.
func pathProblems(n *selkie.Node) (all string) {
	for _, p := range n.Problems() {
		if p.Kind == selkie.ProblemUnreachable || p.Kind == selkie.ProblemDatagrams || p.Kind == selkie.ProblemStreams {
			all += fmt.Sprintf("%s: %s\n", p.Kind, p.Text)
		}
	}
	return all
}

// wantPaths checks that there is one problem with the paths for each pattern, in which * stands for
// any text.
func wantPaths(t *testing.T, n *selkie.Node, patterns ...string) {
	t.Helper()
	got := pathProblems(n)
	rest, ok := got, strings.Count(got, "\n") == len(patterns)
	for part := range strings.SplitSeq(strings.Join(patterns, "*"), "*") {
		var found bool
		_, rest, found = strings.Cut(rest, part)
		ok = ok && found
	}
	if !ok {
		t.Errorf("the problems of %v are %q, want %q", n.Self(), got, patterns)
	}
}

// stayWell lets time pass, in which some nodes have to be ready and without problems with their
// paths.
func stayWell(t *testing.T, d time.Duration, nodes ...*selkie.Node) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end) && !t.Failed(); time.Sleep(time.Second / 2) {
		for _, n := range nodes {
			wantPaths(t, n)
			assert.Must(t, n.Ready())
		}
	}
}

func TestBrokenPathIsNamedWhereItIsBroken(t *testing.T) {
	t.Parallel()
	long.Only(t)
	faulty, key := parttest.Addr(3), selkie.NewKey()
	for name, c := range map[string]struct {
		lost, cut nodetest.Rule
		want      string
		isReady   bool
	}{
		"UDP in":  {nodetest.Into(faulty), nil, "datagrams: *do not arrive at " + faulty + "*incoming UDP", true},
		"UDP out": {nodetest.OutOf(faulty), nil, "datagrams: *let UDP out of this machine", true},
		"TCP in":  {nil, nodetest.Into(faulty), "streams: *to " + faulty + " time out*incoming TCP", true},
		"TCP out": {nil, nodetest.OutOf(faulty), "streams: our TCP*let TCP out of this machine", true},
		"both in": {nodetest.Into(faulty), nodetest.Into(faulty), "unreachable: *" + faulty + "*incoming UDP and TCP", false},
		"both out": {nodetest.OutOf(faulty), func(from, to netip.AddrPort) bool {
			return nodetest.OutOf(faulty)(from, to) || nodetest.Into(faulty)(from, to)
		}, "unreachable: *let UDP and TCP out", false},
	} {
		for _, when := range []string{"from the start", "later"} {
			if name == "both out" && when != "later" {
				continue // it finds no seed
			}
			t.Run(name+" "+when, func(t *testing.T) {
				nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
					var n *selkie.Node
					if when == "later" {
						n = nodetest.Start(t, network, faulty, nodetest.Seeds(parttest.Addr(0)), nodetest.WithKeys(key))
						time.Sleep(time.Minute)
					}
					network.Change(func(n *mem.Network) { n.Lost, n.CutStream = c.lost, c.cut })
					switch {
					case n == nil:
						n = nodetest.Start(t, network, faulty, nodetest.Seeds(parttest.Addr(0)), nodetest.WithKeys(key))
					case name == "TCP in": // only its use shows it
						sendLarge(t, nodes[0], n)
					case name == "TCP out":
						sendLarge(t, n, nodes[0])
					}
					stayWell(t, noticeTime, nodes...)
					for range 3 {
						wantPaths(t, n, c.want)
						assert.Equal(t, "ready", isReady(n), c.isReady)
						stayWell(t, time.Minute, nodes...)
					}
					cutWhere(network, nil)
					time.Sleep(45 * time.Second)
					stayWell(t, time.Second, n)
				}, nodetest.WithKeys(key))
			})
		}
	}
}

func sendLarge(t *testing.T, from, to *selkie.Node) {
	t.Helper()
	countMessages(to)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		// The message tries a stream first, and then arrives in datagrams through another member.
		assert.Must(t, from.Send(ctx, to.Self().ID, make([]byte, 100_000)))
	}()
}

func TestMemberWithAWrongAddressIsNeverReady(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for advertised, want := range map[string]string{
		"10.9.9.9:7946":  "10.9.9.9:7946*come from 10.0.0.3*--advertise",
		"10.0.0.3:1":     "10.0.0.3:1*listens at port 7946",
		"127.0.0.1:7946": "loopback*such as 10.0.0.3",
		parttest.Addr(1): "another member answers there",
	} {
		t.Run(advertised, func(t *testing.T) {
			nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
				n := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)), advertising(advertised))
				for began := time.Now(); time.Since(began) < 3*time.Minute; time.Sleep(time.Second / 4) {
					if isReady(n) {
						t.Fatalf("it is ready after %v", time.Since(began))
					}
					if time.Since(began) >= noticeTime {
						wantPaths(t, n, "unreachable: *"+want)
					}
					assert.Must(t, nodes[0].Ready())
				}
			})
		})
	}
}

func TestFirstMemberLearnsFromAJoinerThatItsAddressIsWrong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		first := nodetest.Start(t, network, parttest.Addr(0), advertising("10.9.9.9"))
		stayWell(t, time.Minute, first)
		joiner := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(noticeTime)
		wantPaths(t, first, "unreachable: *10.9.9.9:7946")
		wantPaths(t, joiner, "datagrams: *10.9.9.9:7946*correct what it advertises", "streams: ")
		assert.Must(t, joiner.Close())
		time.Sleep(noticeTime)
		stayWell(t, time.Minute, first) // nobody is left to show it
	})
}

// A host name that stands for 127.0.1.1 on each machine does this.
func TestMembersThatAdvertiseTheSameLoopbackAddressDoNotTakeEachOtherForThemselves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0), advertising("127.0.1.1"))
		time.Sleep(time.Second)
		joiner := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)), advertising("127.0.1.1"))
		time.Sleep(noticeTime)
		wantPaths(t, joiner, "unreachable: *loopback")
		assert.Equal(t, "ready", isReady(joiner), false)
	})
}

func TestMemberOnLoopbackWithASeedElsewhereIsNotReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		cutWhere(network, nodetest.Into(parttest.Addr(0)))
		far := nodetest.Start(t, network, "127.0.0.1:7946", nodetest.Seeds(parttest.Addr(0)))
		near := nodetest.Start(t, network, "127.0.0.2:7946", nodetest.Seeds(parttest.Addr(1), "127.0.0.2:7946")) // it refuses, so it is this machine
		time.Sleep(noticeTime)
		if err := far.Ready(); err == nil || !strings.Contains(err.Error(), "loopback") || !strings.Contains(fmt.Sprint(far.Problems()), "--bind") {
			t.Errorf("%v, with %v", err, far.Problems())
		}
		assert.Must(t, near.Ready())
	})
}

// A proxied transport has a proxy in front of its streams, which accepts them and passes none on.
type proxied struct{ selkie.StreamTransport }

func (p proxied) Accept() (net.Conn, error) {
	for {
		conn, err := p.StreamTransport.Accept()
		if err != nil {
			return nil, err
		}
		_ = conn.Close() // it cannot fail
	}
}

func TestProxyThatAcceptsForNobodyIsNamedOnBothSides(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Transport = proxied{c.Transport.(selkie.StreamTransport)} })
		time.Sleep(noticeTime)
		wantPaths(t, n, "streams: *to "+parttest.Addr(1)+" are accepted*proxy")
		wantPaths(t, nodes[0], "streams: our TCP connections to "+parttest.Addr(1)+"*proxy")
	})
}

func TestLossRestartsAndDeathsAreNoBrokenPaths(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, size := range []int{2, 5} {
		nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			random := rand.New(rand.NewPCG(1, uint64(size)))
			network.Change(func(n *mem.Network) {
				n.Lost = func(_, _ netip.AddrPort) bool { return random.IntN(10) == 0 }
				n.CutStream = func(_, _ netip.AddrPort) bool { return random.IntN(5) == 0 }
			})
			stayWell(t, 5*time.Minute, nodes...)
			for round := range 12 {
				i := round % size
				if round%3 == 0 {
					assert.Must(t, nodes[i].Leave(t.Context()))
				}
				assert.Must(t, nodes[i].Close())
				other := nodes[(i+1)%size]
				stayWell(t, time.Duration(round)*time.Second, other)
				nodes[i] = nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr((i+1)%size)))
				nodetest.Settle(t, nodes, isReady)
				stayWell(t, 5*time.Second, nodes...)
			}
			for _, n := range nodes[1:] {
				assert.Must(t, n.Close())
				stayWell(t, 30*time.Second, nodes[0])
			}
			stayWell(t, 5*time.Minute, nodes[0])
		})
	}
}

func TestWrongClockIsAProblemSoonAfterJoining(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
		conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(2)))
		assert.Must(t, err)
		ctx := testhook.With(t.Context(), testhook.Hooks{Now: func() time.Time { return time.Now().Add(50 * time.Hour) }})
		n, err := selkie.Start(ctx, selkie.Config{Transport: conn, Seeds: []string{parttest.Addr(0)}})
		assert.Must(t, err)
		time.Sleep(noticeTime)
		if got := fmt.Sprint(n.Problems()); !strings.Contains(got, "50 hours behind") {
			t.Errorf("problems: %s", got)
		}
		assert.Must(t, n.Close())
	})
}

func TestBothSidesNameTheTwoDefaultClusters(t *testing.T) {
	t.Parallel()
	for _, names := range [][2]string{{"", "default"}, {"default", ""}} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			first := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.Cluster = names[0] })
			joiner := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Cluster = names[1] })
			time.Sleep(noticeTime)
			for _, n := range []*selkie.Node{first, joiner} {
				if got := fmt.Sprint(n.Problems()); !strings.Contains(got, `an agent is in cluster "default" and a program in cluster ""`) {
					t.Errorf("%v has the problems %s", n.Self(), got)
				}
			}
		})
	}
}

func TestMemberThatAdvertisesTheAddressOfItsSeedIsNotReady(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		copied := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), advertising(parttest.Addr(0)))
		stayWell(t, noticeTime, nodes...)
		wantPaths(t, copied, "unreachable: *another member answers there")
	})
}

func TestMemberWhosePeersAreAllDeafStaysReady(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() != parttest.Addr(0) })
		for range 60 {
			time.Sleep(time.Second)
			assert.Must(t, nodes[0].Ready())
		}
		assert.Must(t, errors.Join(nodes[1].Close(), nodes[2].Close()))
		time.Sleep(time.Minute)
		stayWell(t, time.Minute, nodes[0])
	})
}

func TestMemberWithAKeyThatOthersLackIsToldToCompareKeys(t *testing.T) {
	t.Parallel()
	key := selkie.NewKey()
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[2].ReloadKeys(selkie.NewKey(), key))
		time.Sleep(30 * time.Second)
		wantPaths(t, nodes[2], "datagrams: *compare the keys", "streams: *another key")
	}, nodetest.WithKeys(key))
}

func TestJoinersNameTheSeedWhoseMapsTheyCannotGet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0), advertising("10.9.9.9"))
		time.Sleep(time.Second)
		joiners := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))}
		time.Sleep(noticeTime)
		for _, n := range joiners {
			if got := fmt.Sprint(n.Problems()); !isReady(n) && !strings.Contains(got, "10.9.9.9:7946") {
				t.Errorf("%v is not ready, with the problems %s", n.Self(), got)
			}
		}
	})
}

// The first member asks the second as a seed before that runs, so its introduction comes late.
// Until then its only witness is the third. In about one start of ten that lasts for three rounds
// of trials.
func TestLoneWitnessWithAFaultIsOutweighedByAMemberThatIsIntroducedLate(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for range 50 {
		nodetest.OnLAN(t, 0, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
			network.Change(func(n *mem.Network) { n.CutStream = nodetest.OutOf(parttest.Addr(2)) })
			first := nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
			time.Sleep(1050 * time.Millisecond)
			nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
			time.Sleep(800 * time.Millisecond)
			nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
			stayWell(t, noticeTime, first)
		})
	}
}

func TestAWrongKeyGetsNoAdviceAboutClusterNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		seed := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(selkie.NewKey()))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(selkie.NewKey()), nodetest.Seeds(parttest.Addr(0)))
		nodetest.Settle(t, []*selkie.Node{seed, n}, func(n *selkie.Node) bool { return len(n.Problems()) > 0 })
		if got := nodetest.ProblemOf(n, selkie.ProblemNoSeed); !strings.HasSuffix(got, "the log of the seed says what differs") {
			t.Errorf("the joining node reports %q", got)
		}
		if got := nodetest.ProblemOf(seed, selkie.ProblemRefused); !strings.Contains(got, "uses key") {
			t.Errorf("the seed reports %q", got)
		}
	})
}
