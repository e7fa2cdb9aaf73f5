package outages

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A room has machines that can be booted and switched off. Each offers web, and a service of its
// own.
type room struct {
	site
	dirs  []string // empty for a machine without a data directory
	seeds []string
	lines lineCounter
	// hasMajority says that more than half of the machines have been running for three seconds.
	hasMajority atomic.Bool
}

// A lineCounter counts the lines that all members log.
type lineCounter struct{ atomic.Int32 }

func (c *lineCounter) Write(line []byte) (int, error) {
	c.Add(1)
	return len(line), nil
}

// inRoom runs a test once for each seed, in a room whose machines run no member yet.
func inRoom(t *testing.T, size int, test func(*room)) {
	t.Helper()
	for seed := range uint64(*seedCount) {
		synctest.Test(t, func(t *testing.T) {
			r := &room{site: site{layout: layout{size: size}, t: t, rand: rand.New(rand.NewPCG(seed, uint64(size)))}}
			r.network = simnet.New(seed, simnet.Conditions{Latency: time.Millisecond / 2})
			r.nodes = make([]*selkie.Node, size)
			for range size {
				r.dirs = append(r.dirs, t.TempDir())
			}
			for i := range min(size, 3) {
				r.seeds = append(r.seeds, addrOf(i).String())
			}
			defer r.close()
			test(r)
		})
	}
}

func ownService(i int) string { return fmt.Sprint("own", i) }

func (r *room) boot(i int) *selkie.Node {
	r.nodes[i] = nodetest.Start(r.t, r.network, addrOf(i).String(), func(c *selkie.Config) {
		c.Name = fmt.Sprint("m", i)
		c.Seeds = r.seeds
		c.DataDir = r.dirs[i]
		c.Services = []selkie.Service{nodetest.Web, {Name: ownService(i), Addr: nodetest.Web.Addr}}
		c.Log = slog.New(slog.NewTextHandler(&r.lines, nil))
	})
	return r.nodes[i]
}

// bootAll starts all machines one after another, and lets the cluster settle.
func (r *room) bootAll() {
	for i := range r.size {
		r.boot(i)
		r.pause(200 * time.Millisecond)
	}
	time.Sleep(30 * time.Second)
	r.pause(time.Second)
}

func (r *room) pause(most time.Duration) { time.Sleep(time.Duration(r.rand.Int64N(int64(most))) + 1) }

func (r *room) awaitReady(n *selkie.Node) time.Duration {
	began := time.Now()
	if err := n.WaitReady(r.t.Context()); err != nil {
		r.t.Error(err)
	}
	return time.Since(began)
}

// serves reports whether a node that has company sends calls to a machine.
func (r *room) serves(n *selkie.Node, i int) bool {
	for _, service := range []string{"web", ownService(i)} {
		set, _ := n.Resolve(r.t.Context(), service)
		if slices.ContainsFunc(set.All(), func(e selkie.Endpoint) bool { return indexOf(e.Addr) == i }) {
			return true
		}
	}
	return false
}

// followBoot returns how long a node takes to be ready, and for how long it then serves a dead
// machine although most members have been back for three seconds.
func (r *room) followBoot(n *selkie.Node, dead int) (untilReady, served time.Duration) {
	go func() {
		for e := range n.Watch(r.t.Context()) {
			isWrong := e.Kind == selkie.EventUp || e.Kind == selkie.EventLeft || e.Kind == selkie.EventForgotten
			if isWrong && e.Member.Addr() == addrOf(dead) {
				r.t.Errorf("%v reports the dead member as %v", n.Self().Name(), e.Kind)
			}
		}
	}()
	untilReady = r.awaitReady(n)
	const step = 100 * time.Millisecond
	for range 90 * time.Second / step {
		if knowsCluster(n) && r.hasMajority.Load() && r.serves(n, dead) {
			served += step
		}
		time.Sleep(step)
	}
	return untilReady, served
}

// knowsCluster uses only the public API.
func knowsCluster(n *selkie.Node) bool {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_, err := n.Resolve(ended, "absent")
	return err == nil
}

func TestOneMachineStaysOffAfterAPowerCut(t *testing.T) {
	for _, size := range []int{3, 5} {
		for _, gap := range []time.Duration{0, 5 * time.Second, 15 * time.Second} {
			t.Run(fmt.Sprintf("%d members %v apart", size, gap), func(t *testing.T) {
				t.Parallel()
				if size > 3 || gap != 15*time.Second {
					long.Only(t)
				}
				var mu sync.Mutex
				var always, withAnswer, served []time.Duration
				inRoom(t, size, func(r *room) {
					order := r.rand.Perm(size)
					if r.rand.IntN(2) == 0 {
						r.dirs[r.rand.IntN(3)] = ""
					}
					r.bootAll()
					r.powerOff(order)
					time.Sleep(time.Minute)
					dead, living := order[0], order[1:]
					var booted sync.WaitGroup
					for k, i := range living {
						isAnswered := slices.ContainsFunc(living[:k], func(j int) bool {
							return r.nodes[j].Ready() == nil && (j < len(r.seeds) || r.dirs[i] != "")
						})
						n := r.boot(i)
						if k == size/2 {
							time.AfterFunc(3*time.Second, func() { r.hasMajority.Store(true) })
						}
						booted.Go(func() {
							untilReady, servedFor := r.followBoot(n, dead)
							mu.Lock()
							defer mu.Unlock()
							always = append(always, untilReady)
							served = append(served, servedFor)
							if isAnswered {
								withAnswer = append(withAnswer, untilReady)
							}
						})
						time.Sleep(gap)
						r.pause(time.Second)
					}
					booted.Wait()
					r.wantListedAsDown(living, dead)
					r.powerOff(living)
					for _, i := range living {
						r.boot(i)
					}
					time.Sleep(30 * time.Second)
					r.wantListedAsDown(living, dead)
				})
				report(t, "the time until a member is ready", always, 15*time.Second, 22500*time.Millisecond)
				report(t, "the same if a ready member answers", append(withAnswer, 0), 4*time.Second, 6*time.Second)
				report(t, "the time for which the dead one is served", served, 0, 0)
			})
		}
	}
}

// wantListedAsDown checks the members that have a data directory. The others cannot know of the
// dead one.
func (r *room) wantListedAsDown(living []int, dead int) {
	r.t.Helper()
	for _, i := range living {
		nodetest.WantStates(r.t, r.nodes[i], selkie.Alive, len(living))
		if r.dirs[i] != "" {
			nodetest.WantState(r.t, r.nodes[i], addrOf(dead).String(), selkie.Down)
		}
	}
}

// To a node that has crashed, a partition looks like a power cut. The servers behind it may well be
// healthy.
func TestMemberThatRestartsBehindAPartitionKeepsItsEndpoints(t *testing.T) {
	t.Parallel()
	inRoom(t, 4, func(r *room) {
		r.bootAll()
		r.cut(everything, []int{0, 1}, []int{2, 3})
		r.powerOff([]int{2, 3})
		r.boot(2)
		r.boot(3)
		time.Sleep(time.Minute)
		for i := range 2 {
			assert.Equal(r.t, "the servers of "+ownService(i), r.resolve(3, ownService(i)), []int{i})
		}
	})
}

func TestSeedThatRestartsWithoutDataNeverDeniesAService(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inRoom(t, 12, func(r *room) {
		clear(r.dirs)
		r.bootAll()
		for _, i := range []int{1, 2, 0} { // The other seeds refuse, so the node starts a cluster.
			assert.Must(r.t, r.nodes[i].Close())
		}
		r.pause([]time.Duration{time.Second, 10 * time.Second, 3 * time.Minute}[r.rand.IntN(3)])
		seed := r.boot(0)
		for range 1500 {
			for i := 3; i < r.size; i++ {
				if set, err := seed.Resolve(r.t.Context(), ownService(i)); err == nil && set.Len() == 0 {
					r.t.Fatalf("the seed says that %s has no endpoint", ownService(i))
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		assert.Equal(r.t, "it knows its cluster", knowsCluster(seed), true)
	})
}

// The figures of this test are meant to be compared with those of the latest release.
func TestEverydayStarts(t *testing.T) {
	stop := func(r *room, i int) {
		_ = r.nodes[i].Leave(r.t.Context()) // The last member has nobody to hand over to.
		assert.Must(r.t, r.nodes[i].Close())
	}
	for name, prepare := range map[string]func(r *room) (starting []int){
		"first start": func(*room) []int { return []int{0, 1, 2, 3, 4} },
		"join": func(r *room) []int {
			r.size--
			r.bootAll()
			r.size++
			return []int{4}
		},
		"quick restart": func(r *room) []int {
			r.bootAll()
			stop(r, 0)
			return []int{0}
		},
		"stop and start": func(r *room) []int {
			r.bootAll()
			for _, i := range r.rand.Perm(r.size) {
				stop(r, i)
			}
			time.Sleep(time.Hour)
			return r.rand.Perm(r.size)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var ready, knows []time.Duration
			var lines, packets []float64
			inRoom(t, 5, func(r *room) {
				starting := prepare(r)
				linesBefore, sentBefore := r.lines.Load(), r.network.Sent()
				var booted sync.WaitGroup
				for _, i := range starting {
					n := r.boot(i)
					booted.Go(func() {
						began := time.Now()
						untilReady := r.awaitReady(n)
						for !knowsCluster(n) {
							time.Sleep(10 * time.Millisecond)
						}
						mu.Lock()
						defer mu.Unlock()
						ready = append(ready, untilReady)
						knows = append(knows, time.Since(began))
					})
					r.pause(time.Second)
				}
				time.Sleep(30 * time.Second)
				booted.Wait()
				lines = append(lines, float64(r.lines.Load()-linesBefore))
				packets = append(packets, float64(r.network.Sent().Since(sentBefore).Packets))
				nodetest.Settle(r.t, r.nodes, func(n *selkie.Node) bool { return n.Problems() == nil && nodetest.Count(n, selkie.Alive) == r.size })
			})
			report(t, "the time until a member is ready", ready, 3*time.Second, 4500*time.Millisecond)
			report(t, "the time until it knows its cluster", knows, 4*time.Second, 6*time.Second)
			report(t, "the lines in all logs", lines, 70, 105)
			report(t, "the packets", packets, 1600, 2400)
		})
	}
}
