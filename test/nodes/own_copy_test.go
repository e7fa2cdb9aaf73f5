package nodes

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests are about rule J4 of joining, for members that have a data directory.

var podSeeds = flag.Uint64("pod-seeds", long.Pick[uint64](1, 20), "how often the pods with volumes are replaced")

func TestOnlyAMemberWithAFinishedCopyGoesOnWithoutItsSource(t *testing.T) {
	refuseMaps := func(size int) (int, error) {
		if size > 5000 {
			return 0, syscall.ENOSPC
		}
		return size, nil
	}
	damage := func(path string) error { return os.WriteFile(path, []byte(strings.Repeat("noise", 100)), 0o600) }
	for _, c := range []struct {
		name   string
		runs   []time.Duration // The member has run for these times before. A copy takes 5 s.
		hooks  testhook.Hooks
		spoil  func(mapsFile string) error
		goesOn bool
	}{
		{name: "finished", runs: []time.Duration{20 * time.Second}, goesOn: true},
		{name: "finished before a short run", runs: []time.Duration{20 * time.Second, 0}, goesOn: true},
		{name: "interrupted", runs: []time.Duration{2 * time.Second}},
		{name: "interrupted twice", runs: []time.Duration{time.Second, time.Second}},
		{name: "not saved", runs: []time.Duration{20 * time.Second}, hooks: testhook.Hooks{Write: refuseMaps}},
		{name: "damaged", runs: []time.Duration{20 * time.Second}, spoil: damage},
		{name: "deleted", runs: []time.Duration{20 * time.Second}, spoil: os.Remove},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			nodetest.OnSimulatedLAN(t, 1, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				source := nodes[0]
				dir := t.TempDir()
				var log strings.Builder
				start := func(hooks testhook.Hooks) *selkie.Node {
					n, err := nodetest.StartWith(t, hooks, selkie.Config{
						Transport: network.Host(netip.MustParseAddrPort(parttest.Addr(1))).Listen(),
						Seeds:     []string{parttest.Addr(0)},
						DataDir:   dir,
						Log:       slog.New(slog.NewTextHandler(&log, nil)),
					})
					assert.Must(t, err)
					return n
				}
				fill(t, source.Map("early"), 50, 10_000)
				for _, run := range c.runs {
					time.Sleep(5 * time.Second)
					n := start(c.hooks)
					time.Sleep(run)
					n.Close()
				}
				if c.spoil != nil {
					assert.Must(t, c.spoil(filepath.Join(dir, "maps")))
				}
				time.Sleep(time.Minute)
				fill(t, source.Map("late"), 50, 10_000)
				time.Sleep(5 * time.Second)

				n := start(testhook.Hooks{})
				time.Sleep(time.Second)
				assert.Must(t, source.Close())
				time.Sleep(time.Minute)
				assert.Equal(t, "ready", isReady(n), c.goesOn)
				if c.goesOn {
					wantRemovalToEndTheDoubt(t, n, source.Self())
				} else {
					wantRemovalToEndTheWait(t, n, source.Self())
				}
				assert.Must(t, n.Close())
				assert.Equal(t, "warned", strings.Contains(log.String(), "the last writes of a member that is down"), c.goesOn)
				assert.Equal(t, "warned of the file", strings.Contains(log.String(), "the file of the saved maps is missing"), c.name == "deleted")
			}, nodetest.WithUpload(100<<10))
		})
	}
}

func wantRemovalToEndTheWait(t *testing.T, n *selkie.Node, source selkie.Member) {
	t.Helper()
	advice := fmt.Sprintf("give up its maps with 'selkie remove %v'", source.Addr())
	if problem := nodetest.ProblemOf(n, selkie.ProblemMaps); !strings.Contains(problem, advice) {
		t.Errorf("the problem is %q", problem)
	}
	assert.Must(t, n.Remove(source.ID))
	time.Sleep(5 * time.Second)
	assert.Must(t, n.Ready())
}

func wantRemovalToEndTheDoubt(t *testing.T, n *selkie.Node, source selkie.Member) {
	t.Helper()
	if err := n.KnowsCluster(); err == nil || !strings.Contains(err.Error(), "'selkie remove'") {
		t.Errorf("with an old copy, KnowsCluster returns %v", err)
	}
	assert.Must(t, n.Remove(source.ID))
	time.Sleep(5 * time.Second)
	assert.Must(t, n.KnowsCluster())
}

func TestMemberThatIsCutOffWhileCatchingUpDeniesNothingUntilItMeetsAMember(t *testing.T) {
	for _, meets := range []string{"its source", "a replacement"} {
		t.Run(meets, func(t *testing.T) {
			t.Parallel()
			nodetest.OnSimulatedLAN(t, 1, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				source := nodes[0]
				dir := t.TempDir()
				n := nodetest.Start(t, network, parttest.Addr(1), keeping(dir), nodetest.Seeds(parttest.Addr(0)))
				time.Sleep(15 * time.Second)
				assert.Must(t, n.Close())
				time.Sleep(time.Minute)
				fill(t, source.Map("missed"), 50, 10_000)
				time.Sleep(5 * time.Second)

				n = nodetest.Start(t, network, parttest.Addr(1), keeping(dir), nodetest.Seeds(parttest.Addr(0)))
				time.Sleep(time.Second)
				nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(0)))
				time.Sleep(2 * time.Minute)
				assert.Must(t, n.Ready())
				if n.KnowsCluster() == nil {
					t.Fatalf("it claims to know its cluster, with %d of 50 entries", n.Maps()["missed"])
				}

				other := source
				if meets == "its source" {
					network.Change(func(c *simnet.Conditions) { c.Cut = nil })
				} else {
					other = nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(1)))
				}
				time.Sleep(2 * time.Minute)
				assert.Must(t, n.KnowsCluster())
				assert.Must(t, other.KnowsCluster())
				assert.Equal(t, "entries", n.Maps()["missed"], other.Maps()["missed"])
			}, nodetest.WithUpload(100<<10))
		})
	}
}

// A statefulSet has pods with volumes, which find each other through a headless service.
type statefulSet struct {
	t       *testing.T
	network *simnet.Network
	listed  sync.Map // Its keys are the addresses of the running pods.
}

type pod struct {
	*selkie.Node
	socket *simnet.Socket
	volume string
}

func (s *statefulSet) lookUp(context.Context) ([]string, error) {
	var seeds []string
	for at := range s.listed.Range {
		seeds = append(seeds, fmt.Sprint(at))
	}
	return seeds, nil
}

func (s *statefulSet) start(name, address, volume string) pod {
	at := netip.MustParseAddrPort(address)
	s.listed.Store(at, true)
	socket := s.network.Host(at).Listen()
	n, err := nodetest.StartWith(s.t, testhook.Hooks{}, selkie.Config{
		Name: name, DataDir: volume, Transport: socket, StrictBootstrap: true,
		Sources: []selkie.SeedSource{{Name: "service", Find: s.lookUp}},
	})
	assert.Must(s.t, err)
	return pod{n, socket, volume}
}

// kill ends a pod after a last write, which only its own volume has.
func (s *statefulSet) kill(p pod) {
	p.socket.Kill()
	set(s.t, p.Map("m"), p.Self().Name(), "last")
	assert.Must(s.t, p.Close())
	p.socket.Host().PowerOff()
	s.listed.Delete(p.socket.LocalAddr())
}

func TestPodsWithVolumesAreReadyAfterAllHaveMoved(t *testing.T) {
	for seed := range *podSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { replacePods(t, rand.New(rand.NewPCG(seed, 5))) })
		})
	}
}

func replacePods(t *testing.T, random *rand.Rand) {
	s := &statefulSet{t: t, network: nodetest.NewSimulatedLAN()}
	pods := make([]pod, 3)
	for i := range pods {
		pods[i] = s.start(fmt.Sprint("pod-", i), parttest.Addr(i), t.TempDir())
		time.Sleep(1037 * time.Millisecond)
	}
	set(t, pods[0].Map("m"), "shared", "v")
	time.Sleep(12 * time.Second)

	window := []time.Duration{3 * time.Second, 30 * time.Second}[random.IntN(2)]
	var replacements sync.WaitGroup
	for i, old := range pods {
		life := time.Duration(random.Int64N(int64(window)))
		absence := time.Duration(random.Int64N(int64(3 * time.Second)))
		replacements.Go(func() {
			time.Sleep(life)
			s.kill(old)
			time.Sleep(absence)
			pods[i] = s.start(old.Self().Name(), parttest.Addr(len(pods)+i), old.volume)
		})
	}
	replacements.Wait()

	time.Sleep(2 * time.Minute)
	for _, p := range pods {
		assert.Must(t, p.Ready())
		assert.Must(t, p.KnowsCluster())
		assert.Equal(t, "the entries of "+p.Self().Name(), len(maps.Collect(p.Map("m").All())), 1+len(pods))
	}
}
