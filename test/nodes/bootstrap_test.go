package nodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/stream"
)

func strict(c *selkie.Config) { c.StrictBootstrap = true }

// A headlessService stands in for the resolver. Its name lists all pods, behind a cache, as in
// Kubernetes.
type headlessService struct {
	network *mem.Network
	ttl     time.Duration

	mu       sync.Mutex
	pods     []netip.Addr
	cached   []netip.Addr
	cachedAt time.Time
	failure  error
	lookups  int
}

const serviceName = "selkie:7946"

// withService runs a test in virtual time, with a service whose answers are cached for some time.
func withService(t *testing.T, ttl time.Duration, test func(*testing.T, *headlessService)) {
	parttest.ForbidParallel(t)
	before := testhook.Resolve
	defer func() { testhook.Resolve = before }()
	synctest.Test(t, func(t *testing.T) {
		s := &headlessService{network: mem.NewNetwork(), ttl: ttl}
		s.network.Latency = time.Millisecond
		testhook.Resolve = s.resolve
		test(t, s)
	})
}

func (s *headlessService) resolve(_ context.Context, host string) ([]netip.Addr, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lookups++
	if s.failure != nil {
		return nil, s.failure
	}
	if time.Since(s.cachedAt) >= s.ttl {
		s.cached, s.cachedAt = slices.Clone(s.pods), time.Now()
	}
	if host != "selkie" || len(s.cached) == 0 {
		return nil, &net.DNSError{IsNotFound: true}
	}
	return slices.Clone(s.cached), nil
}

func (s *headlessService) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func ipOf(pod int) netip.Addr { return netip.MustParseAddrPort(parttest.Addr(pod)).Addr() }

func (s *headlessService) list(pod int) { s.change(func() { s.pods = append(s.pods, ipOf(pod)) }) }

func (s *headlessService) unlist(pod int) {
	s.change(func() { s.pods = slices.DeleteFunc(s.pods, func(ip netip.Addr) bool { return ip == ipOf(pod) }) })
}

// start starts a pod that is not listed yet.
func (s *headlessService) start(t *testing.T, pod int, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	return nodetest.Start(t, s.network, parttest.Addr(pod), append([]func(*selkie.Config){strict, nodetest.Seeds(serviceName)}, configure...)...)
}

// add lists a pod and starts it.
func (s *headlessService) add(t *testing.T, pod int, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	s.list(pod)
	return s.start(t, pod, configure...)
}

// silence makes the machine of a pod drop everything.
func (s *headlessService) silence(pod int) {
	cutWhere(s.network, func(from, to netip.AddrPort) bool {
		return from.String() == parttest.Addr(pod) || to.String() == parttest.Addr(pod)
	})
}

func readyWithin(t *testing.T, most time.Duration, nodes ...*selkie.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), most)
	defer cancel()
	for _, n := range nodes {
		assert.Must(t, n.WaitReady(ctx))
		if text := nodetest.ProblemOf(n, selkie.ProblemNoSeed); strings.Contains(text, "the first") {
			t.Errorf("%v is ready, and has the problem %q", n.Self(), text)
		}
	}
}

// stayUnready checks that no node is ready for some minutes.
func stayUnready(t *testing.T, nodes ...*selkie.Node) {
	t.Helper()
	for range 120 {
		time.Sleep(time.Second)
		if i := slices.IndexFunc(nodes, isReady); i >= 0 {
			t.Fatalf("%v is ready", nodes[i].Self())
		}
	}
}

// wantCause checks that both Ready and the problem name a cause.
func wantCause(t *testing.T, n *selkie.Node, cause string) {
	t.Helper()
	if err, text := n.Ready(), nodetest.ProblemOf(n, selkie.ProblemNoSeed); !strings.Contains(fmt.Sprint(err), cause) || !strings.Contains(text, cause) {
		t.Errorf("Ready returns %q and the problem is %q, want %q in both", err, text, cause)
	}
}

// rejecting is a transport behind a firewall that rejects its connections by ICMP while it is on.
type rejecting struct {
	selkie.StreamTransport
	isOn *atomic.Bool
}

func (r rejecting) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if r.isOn.Load() {
		return nil, errors.Join(syscall.ECONNREFUSED, stream.ErrRejected)
	}
	return r.StreamTransport.Dial(ctx, to)
}

func TestStrictBootstrapWaitsUntilTheCauseIsGone(t *testing.T) {
	// Each case returns the first pod, and a function that removes the cause.
	for name, c := range map[string]struct {
		begin func(*testing.T, *headlessService) (*selkie.Node, func())
		cause string
	}{
		"the name does not exist": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.add(t, 0, nodetest.Seeds("selkei:7946"))
			return n, func() { assert.Must(t, n.SetSeeds([]string{serviceName})) }
		}, "selkei:7946: no such host"},
		"one of two names does not exist": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.add(t, 0, nodetest.Seeds(serviceName, "selkei:7946"))
			return n, func() { assert.Must(t, n.SetSeeds([]string{serviceName})) }
		}, "selkei:7946: no such host"},
		"the name server is down": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			s.failure = &net.DNSError{Err: "read udp: connection refused"}
			return s.add(t, 0), func() { s.change(func() { s.failure = nil }) }
		}, "selkie:7946: the lookup failed: connection refused"},
		"a source never answers": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.add(t, 0, sources(silent))
			return n, func() { assert.Must(t, n.SetSeeds([]string{serviceName})) }
		}, "silent: the lookup is not answered"},
		"the answer lacks the member": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			s.list(9)
			return s.start(t, 0), func() { s.list(0) }
		}, "selkie:7946: this member's address " + parttest.Addr(0) + " is not listed"},
		"the seed has another port": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.add(t, 0, nodetest.Seeds("selkie:7947"))
			return n, func() { assert.Must(t, n.SetSeeds([]string{serviceName})) }
		}, parttest.Addr(0) + " is not listed"},
		"a source finds nobody": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.start(t, 0, nodetest.Seeds(), sources(from("list", func() ([]string, error) { return nil, nil })))
			return n, func() { assert.Must(t, n.SetSeeds([]string{parttest.Addr(0)})) }
		}, "list: this member's address"},
		"there are no seeds": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			n := s.start(t, 0, nodetest.Seeds())
			return n, func() { assert.Must(t, n.SetSeeds([]string{parttest.Addr(0)})) }
		}, "seeds: none is configured"},
		"an address is silent until it refuses": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			s.list(9)
			s.silence(9)
			return s.add(t, 0), func() { cutWhere(s.network, nil) }
		}, parttest.Addr(9) + ": silent"},
		"an address is silent until it is removed": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			s.list(9)
			s.silence(9)
			return s.add(t, 0), func() { s.unlist(9) }
		}, parttest.Addr(9) + ": silent"},
		"a firewall rejects the connection": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			var isOn atomic.Bool
			isOn.Store(true)
			s.list(9)
			n := s.add(t, 0, func(c *selkie.Config) { c.Transport = rejecting{c.Transport.(selkie.StreamTransport), &isOn} })
			return n, func() { isOn.Store(false) }
		}, parttest.Addr(9) + ": a firewall rejects the connection"},
		"a member has another key": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			stranger := s.add(t, 9, nodetest.WithKeys(selkie.NewKey()))
			return s.add(t, 0), func() { assert.Must(t, stranger.Close()) }
		}, "another key"},
		"a member that waited too has fallen silent": {func(t *testing.T, s *headlessService) (*selkie.Node, func()) {
			s.list(9)
			s.list(8)
			s.silence(8)
			n := s.add(t, 0)
			time.Sleep(time.Second) // it is refused at first
			other := s.start(t, 9)
			time.Sleep(20 * time.Second)
			s.silence(9)
			assert.Must(t, other.Close())
			return n, func() { s.unlist(9) }
		}, parttest.Addr(9) + ": it has answered before, but is silent now"},
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, 0, func(t *testing.T, s *headlessService) {
				n, remove := c.begin(t, s)
				stayUnready(t, n)
				wantCause(t, n, c.cause)
				remove()
				readyWithin(t, 11*time.Second, n)
			})
		})
	}
}

func TestFirstMemberIsReadyAtOnceWhenTheSeedsProveIt(t *testing.T) {
	long.Only(t)
	for name, with := range map[string]func(*selkie.Config){
		"a name":    nodetest.Seeds(serviceName),
		"addresses": nodetest.Seeds(parttest.Addr(0), parttest.Addr(1), parttest.Addr(2)),
		"a source": func(c *selkie.Config) {
			c.Seeds, c.Sources = nil, []selkie.SeedSource{from("list", func() ([]string, error) { return []string{serviceName}, nil })}
		},
		"only its own, foca":  func(c *selkie.Config) { c.Seeds, c.Wire = []string{parttest.Addr(0)}, selkie.WireFoca },
		"its advertised one":  func(c *selkie.Config) { c.Seeds, c.Advertise = []string{"10.9.9.9"}, "10.9.9.9" },
		"its own among a lot": func(c *selkie.Config) { c.Seeds = addresses(200) },
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, 0, func(t *testing.T, s *headlessService) {
				s.list(1)
				readyWithin(t, time.Second/2, s.add(t, 0, with))
			})
		})
	}
}

func addresses(count int) (all []string) {
	for i := range count {
		all = append(all, parttest.Addr(i))
	}
	return all
}

func TestDoubtsDoNotDelayJoiningARunningCluster(t *testing.T) {
	withService(t, time.Hour, func(t *testing.T, s *headlessService) {
		s.list(9)
		first := s.add(t, 0)
		readyWithin(t, time.Second, first)
		set(t, first.Map("m"), "k", "v")
		s.silence(9)
		n := s.add(t, 1, nodetest.Seeds(serviceName, "selkei:7946")) // the cached answer lacks it
		readyWithin(t, time.Second/10, n)
		assert.Equal(t, "entries", n.Stats().MapEntries, 1)

		s.change(func() { s.failure = assert.ErrTest })
		assert.Must(t, first.Leave(t.Context()))
		stayWell(t, time.Minute, n)
	})
}

func TestMembersThatMeetWhileInDoubtWaitTogether(t *testing.T) {
	withService(t, 0, func(t *testing.T, s *headlessService) {
		old := s.add(t, 0)
		readyWithin(t, time.Second, old)
		set(t, old.Map("m"), "k", "v")
		s.silence(0)
		pods := []*selkie.Node{s.add(t, 1), s.add(t, 2), s.add(t, 3, nodetest.Seeds(parttest.Addr(1), parttest.Addr(3)))}
		stayUnready(t, pods...)
		nodetest.WantStates(t, pods[2], selkie.Alive, 3)
		wantCause(t, pods[0], parttest.Addr(0)+": ")
		if err := pods[2].Ready(); !strings.Contains(err.Error(), "is still looking") {
			t.Errorf("the member without doubts of its own says %q", err)
		}
		cutWhere(s.network, nil)
		for _, n := range pods {
			readyWithin(t, 10*time.Second, n)
			assert.Equal(t, "entries", n.Stats().MapEntries, 1)
		}
	})
}

// The member with the maps ends the doubts of the others by connecting to them, but they cannot
// copy from it.
func TestWaitingMembersDoNotStartAClusterWhenAnOldMemberAppears(t *testing.T) {
	long.Only(t)
	for range 30 {
		withService(t, 0, func(t *testing.T, s *headlessService) {
			readyWithin(t, time.Second, s.add(t, 0))
			cutWhere(s.network, nodetest.Into(parttest.Addr(0)))
			pods := []*selkie.Node{s.add(t, 1), s.add(t, 2), s.add(t, 3, nodetest.Seeds(parttest.Addr(1), parttest.Addr(3)))}
			time.Sleep(5 * time.Second)
			assert.Equal(t, "any is ready", slices.ContainsFunc(pods, isReady), false)
		})
	}
}

func TestMemberIsNotFirstBecauseItsCompanionLeft(t *testing.T) {
	withService(t, 0, func(t *testing.T, s *headlessService) {
		pods := []*selkie.Node{s.start(t, 0, nodetest.Seeds(parttest.Addr(1))), s.start(t, 1, nodetest.Seeds(parttest.Addr(0)))}
		stayUnready(t, pods...)
		assert.Must(t, pods[1].Leave(t.Context()))
		assert.Must(t, pods[1].Close())
		stayUnready(t, pods[0])
		wantCause(t, pods[0], "is not listed")
	})
}

func TestSavedStateIsNoProofOfBeingFirst(t *testing.T) {
	dir := t.TempDir()
	withService(t, 0, func(t *testing.T, s *headlessService) {
		saving := func(c *selkie.Config) { c.DataDir = dir }
		pods := []*selkie.Node{s.add(t, 0, saving), s.add(t, 1)}
		readyWithin(t, 5*time.Second, pods...)
		set(t, pods[0].Map("m"), "k", "v")
		assert.Must(t, errors.Join(pods[0].Close(), pods[1].Close()))
		s.unlist(0)
		s.unlist(1)
		n := s.start(t, 2, saving)
		stayUnready(t, n)
		s.list(2)
		readyWithin(t, 6*time.Second, n)
		assert.Equal(t, "entries", n.Stats().MapEntries, 1)
	})
}

// A wait may last for hours. It must cost neither the name server nor the oldest members much.
func TestLongWaitIsCheap(t *testing.T) {
	long.Only(t)
	withService(t, 0, func(t *testing.T, s *headlessService) {
		const size, seconds = 20, 120
		s.list(99)
		s.silence(99)
		var pods []*selkie.Node
		for i := range size {
			pods = append(pods, s.add(t, i))
		}
		time.Sleep(time.Minute)
		var datagrams atomic.Int64
		s.change(func() { s.lookups = 0 })
		s.network.Change(func(n *mem.Network) {
			n.Lost = func(from, to netip.AddrPort) bool {
				return datagrams.Add(1) < 0 || nodetest.Into(parttest.Addr(99))(from, to)
			}
		})
		stayUnready(t, pods...)
		s.change(func() { assert.AtMost(t, "lookups of a member", s.lookups/size, seconds/4) })
		assert.AtMost(t, "datagrams of a member in a second", int(datagrams.Load())/size/seconds, 10)
	})
}

func TestMoreMembersThanAreAskedStartOneCluster(t *testing.T) {
	long.Only(t)
	const size = seedset.MaxAddresses + 16
	for name, with := range map[string]func(*selkie.Config){
		"a name": nodetest.Seeds(serviceName),
		"a source of addresses": func(c *selkie.Config) {
			c.Seeds, c.Sources = nil, []selkie.SeedSource{from("list", func() ([]string, error) { return addresses(size), nil })}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, 0, func(t *testing.T, s *headlessService) {
				for i := range size {
					s.list(i)
				}
				pods := []*selkie.Node{s.start(t, 0, with)}
				stayUnready(t, pods...)
				wantCause(t, pods[0], "more than can be checked at once")
				for i := 1; i < 20; i++ {
					pods = append(pods, s.start(t, i, with))
				}
				readyWithin(t, 30*time.Second, pods...)
				for _, n := range pods {
					nodetest.WantStates(t, n, selkie.Alive, len(pods))
				}
			})
		})
	}
}

func TestStrictBootstrapRefusesMoreSeedsThanItCanAsk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tooMany := addresses(seedset.MaxSeeds + 1)
		if _, err := selkie.Start(t.Context(), selkie.Config{StrictBootstrap: true, Seeds: tooMany}); err == nil {
			t.Error("Start accepts them")
		}
		if err := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), strict).SetSeeds(tooMany); err == nil {
			t.Error("SetSeeds accepts them")
		}
	})
}

// Pods are started and replaced at random times, while the name server caches for 30 s and fails
// now and then. The address of a deleted pod is silent.
func TestRolloutsNeverSplitTheClusterNorLoseTheMaps(t *testing.T) {
	long.Only(t)
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withService(t, 30*time.Second, func(t *testing.T, s *headlessService) {
				draw := rand.New(rand.NewPCG(seed, 43))
				pause := func(most time.Duration) { time.Sleep(time.Duration(draw.Int64N(int64(most)))) }
				create := func(pod int) *selkie.Node {
					if draw.IntN(4) == 0 {
						s.change(func() { s.failure = assert.ErrTest })
						time.AfterFunc(time.Duration(draw.IntN(40))*time.Second, func() { s.change(func() { s.failure = nil }) })
					}
					time.AfterFunc(time.Duration(draw.IntN(2000))*time.Millisecond, func() { s.list(pod) })
					pause(2 * time.Second)
					return s.start(t, pod)
				}
				size, isOrdered := 2+draw.IntN(4), seed%2 == 0
				var pods []*selkie.Node
				for i := range size {
					pods = append(pods, create(i))
					if isOrdered {
						readyWithin(t, 2*time.Minute, pods[i])
					}
				}
				readyWithin(t, 2*time.Minute, pods...)
				time.Sleep(time.Second)
				for _, n := range pods {
					nodetest.WantStates(t, n, selkie.Alive, size)
				}

				set(t, pods[0].Map("m"), "k", "v")
				for i := range size {
					assert.Must(t, errors.Join(pods[i].Leave(t.Context()), pods[i].Close()))
					s.unlist(i)
					cutWhere(s.network, func(_, to netip.AddrPort) bool { return to.Addr().Compare(ipOf(i)) <= 0 })
					pods[i] = create(size + i)
					readyWithin(t, 2*time.Minute, pods[i])
					assert.Equal(t, "entries of a ready pod", pods[i].Stats().MapEntries, 1)
					nodetest.WantStates(t, pods[i], selkie.Alive, size)
					pause(3 * time.Second)
				}
			})
		})
	}
}

func TestMemberWithoutDoubtsNamesTheMemberThatItWaitsFor(t *testing.T) {
	withService(t, 0, func(t *testing.T, s *headlessService) {
		s.list(9)
		s.silence(9)
		waiting := s.add(t, 0)
		n := nodetest.Start(t, s.network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		stayUnready(t, waiting, n)
		if text := nodetest.ProblemOf(n, selkie.ProblemMaps); !strings.Contains(text, parttest.Addr(0)) {
			t.Errorf("the problem is %q", text)
		}
		assert.Equal(t, "a second problem of the member with the doubts", nodetest.ProblemOf(waiting, selkie.ProblemMaps), "")

		s.unlist(9)
		readyWithin(t, 20*time.Second, waiting, n)
		time.Sleep(10 * time.Second)
		assert.Equal(t, "the problem in the end", nodetest.ProblemOf(n, selkie.ProblemMaps), "")
	})
}

func TestSeedThatHasLeftIsNamedAsAPossibleCause(t *testing.T) {
	withService(t, 0, func(t *testing.T, s *headlessService) {
		seed := s.add(t, 0)
		readyWithin(t, time.Second, seed)
		assert.Must(t, seed.Leave(t.Context()))
		n := s.add(t, 1)
		stayUnready(t, n)
		wantCause(t, n, "it has left")
		assert.Must(t, seed.Close())
		readyWithin(t, 10*time.Second, n)
	})
}
