package nodes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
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
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// from returns a source whose answer is the result of a function.
func from(name string, find func() ([]string, error)) selkie.SeedSource {
	return selkie.SeedSource{Name: name, Find: func(context.Context) ([]string, error) { return find() }}
}

// silent is a source that never answers.
var silent = selkie.SeedSource{Name: "silent", Find: func(ctx context.Context) ([]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}}

func keys(all ...selkie.Key) func(*selkie.Config) { return func(c *selkie.Config) { c.Keys = all } }

func sources(all ...selkie.SeedSource) func(*selkie.Config) {
	return func(c *selkie.Config) { c.Sources = all }
}

// deafResolver replaces the resolver by one whose servers never answer.
func deafResolver(t *testing.T) {
	parttest.ForbidParallel(t)
	before := testhook.Resolve
	t.Cleanup(func() { testhook.Resolve = before })
	testhook.Resolve = func(ctx context.Context, host string) ([]netip.Addr, error) {
		if _, err := netip.ParseAddr(host); err == nil {
			return before(ctx, host)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

func TestSilentSourcesDelayNobody(t *testing.T) {
	deafResolver(t)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // after the node was closed: the resolver gives up
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0))
		synctest.Wait() // The cluster has to exist, because members that start together wait for all seeds (rule J3).
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds("otters.example:7946"), sources(silent, from("list", func() ([]string, error) {
			return []string{"seals.example:7946", parttest.Addr(0)}, nil
		})))
		synctest.Wait()
		nodetest.WantStates(t, n, selkie.Alive, 2)
		if err := n.Ready(); err != nil {
			t.Error(err)
		}
	})
}

func TestSourceThatLeadsToNoMemberIsAskedAgainSoon(t *testing.T) {
	long.Only(t)
	parttest.SetHosts(t, nil)
	for name, first := range map[string]func() ([]string, error){
		"empty":          func() ([]string, error) { return nil, nil },
		"error":          func() ([]string, error) { return nil, errors.New("not now") },
		"only ourselves": func() ([]string, error) { return []string{parttest.Addr(1)}, nil },
		"nobody there":   func() ([]string, error) { return []string{parttest.Addr(9)}, nil },
		"malformed":      func() ([]string, error) { return []string{"", "x", ":1", "1.2.3.4:0", "224.0.0.1:1"}, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			nodetest.Start(t, network, parttest.Addr(0))
			var asked atomic.Int64
			n := nodetest.Start(t, network, parttest.Addr(1), sources(from("list", func() ([]string, error) {
				if asked.Add(1) == 1 {
					return first()
				}
				return []string{parttest.Addr(0)}, nil
			})))
			time.Sleep(1500 * time.Millisecond)
			nodetest.WantStates(t, n, selkie.Alive, 2)
			if time.Sleep(time.Hour); asked.Load() > 20 {
				t.Errorf("%s: asked %d times in an hour though it is of use", name, asked.Load())
			}
		})
	}
}

func TestSourcesAreAskedEverMoreRarelyAndAtOnceWhenAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var asked atomic.Int64
		n := nodetest.Start(t, network, parttest.Addr(0), sources(from("list", func() ([]string, error) {
			asked.Add(1)
			return nil, nil
		})))
		time.Sleep(time.Hour)
		if got := asked.Load(); got < 40 || got > 70 {
			t.Errorf("asked %d times in an hour alone", got)
		}
		other := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(10 * time.Second)
		before := asked.Load()
		if err := other.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		nodetest.WantStates(t, n, selkie.Alive, 1)
		if got := asked.Load() - before; got < 2 {
			t.Errorf("asked %d times after it was left alone", got)
		}
	})
}

// TestReady goes through what may be at the address of a seed.
func TestReady(t *testing.T) {
	t.Parallel()
	key, other := selkie.NewKey(), selkie.NewKey()
	nothing := func(*testing.T, *mem.Network) {}
	for name, c := range map[string]struct {
		there  func(*testing.T, *mem.Network)
		with   func(*selkie.Config)
		after  time.Duration // it is ready; 0 for at once, negative for never
		reason string        // of not being ready, and of the problem after ten seconds
	}{
		"no seed is named": {there: nothing, with: func(*selkie.Config) {}},
		"only ourselves":   {there: nothing, with: nodetest.Seeds(parttest.Addr(1))},
		"ourselves by another address": {there: nothing, with: func(c *selkie.Config) {
			c.Seeds, c.Advertise = []string{parttest.Addr(1)}, "10.9.9.9"
		}},
		"nobody runs there":             {there: nothing, with: nodetest.Seeds(parttest.Addr(0)), after: -1, reason: parttest.Addr(0) + ": not running"},
		"nobody runs at the other seed": {there: nothing, with: nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)), after: time.Second},
		"nobody runs at the other seed, and we have another address": {there: nothing, with: func(c *selkie.Config) {
			c.Seeds, c.Advertise = []string{parttest.Addr(0), parttest.Addr(1)}, "10.9.9.9"
		}, after: time.Second},
		"a firewall": {there: func(_ *testing.T, network *mem.Network) {
			network.CutStream = func(_, _ netip.AddrPort) bool { return true }
		}, with: nodetest.Seeds(parttest.Addr(0)), after: -1, reason: parttest.Addr(0) + ": not running, or a firewall"},
		"a source is silent": {there: nothing, with: sources(silent), after: -1, reason: "silent: the lookup is not answered"},
		"a source fails": {there: nothing, with: sources(from("list", func() ([]string, error) {
			return nil, errors.New("no\x1b[2J\ncredentials")
		})), after: -1, reason: "list: no [2J credentials"},
		"a source finds nobody": {there: nothing, with: sources(from("list", func() ([]string, error) { return nil, nil }))},
		"a member": {there: func(t *testing.T, network *mem.Network) {
			nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(key))
		}, with: nodetest.Seeds(parttest.Addr(0), parttest.Addr(5))},
		"another key": {there: func(t *testing.T, network *mem.Network) {
			nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(other))
		},
			with: nodetest.Seeds(parttest.Addr(0), parttest.Addr(5)), after: -1, reason: "another key"},
		"another cluster name": {there: func(t *testing.T, network *mem.Network) {
			nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(key), func(c *selkie.Config) { c.Cluster = "otters" })
		}, with: nodetest.Seeds(parttest.Addr(0)), after: -1, reason: "another cluster name"},
		"on foca's wire nobody answers": {there: func(t *testing.T, network *mem.Network) { nodetest.Start(t, network, parttest.Addr(0)) },
			with: func(c *selkie.Config) { c.Seeds, c.Wire = []string{parttest.Addr(0)}, selkie.WireFoca }, after: 10 * time.Second, reason: "not running, a firewall"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				c.there(t, network)
				n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(key), func(cfg *selkie.Config) {
					if c.with(cfg); cfg.Wire == selkie.WireFoca {
						cfg.Keys = nil
					}
				})
				synctest.Wait()
				if c.after > 0 {
					if n.Ready() == nil {
						t.Error("ready at once")
					}
					time.Sleep(c.after)
				}
				if c.after < 0 {
					time.Sleep(10 * time.Second)
				}
				if err := n.Ready(); (err != nil) != (c.after < 0) || err != nil && !strings.Contains(err.Error(), c.reason) {
					t.Errorf("after %v: %v", c.after, err)
				}
				time.Sleep(11 * time.Second)
				if err := n.Ready(); (err != nil) != (c.after < 0) || err != nil && !strings.Contains(err.Error(), key.ID().String()) {
					t.Errorf("later: %v", err)
				}
				if got := nodetest.ProblemOf(n, selkie.ProblemNoSeed); (got != "") != (c.reason != "") || !strings.Contains(got, c.reason) {
					t.Errorf("problem %q, want %q", got, c.reason)
				}
			})
		})
	}
}

func TestNoSeedEndsWithTheFirstMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		key := selkie.NewKey()
		stranger := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(selkie.NewKey()))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(key), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(time.Minute)
		if n.Ready() == nil || nodetest.ProblemOf(n, selkie.ProblemNoSeed) == "" {
			t.Error("it does not say that its key is another one")
		}
		stranger.Close()
		time.Sleep(2 * time.Minute)
		if err := n.Ready(); err == nil || !strings.Contains(nodetest.ProblemOf(n, selkie.ProblemNoSeed), "not running") {
			t.Errorf("the stranger is gone: %v, %q", err, nodetest.ProblemOf(n, selkie.ProblemNoSeed))
		}
		nodetest.Start(t, network, parttest.Addr(2), nodetest.WithKeys(key), nodetest.Seeds(parttest.Addr(1))) // not a seed of ours
		time.Sleep(time.Second)
		if err := n.Ready(); err != nil || nodetest.ProblemOf(n, selkie.ProblemNoSeed) != "" {
			t.Errorf("somebody joined: %v, %q", err, nodetest.ProblemOf(n, selkie.ProblemNoSeed))
		}
	})
}

// TestNodeStaysReadyWhenAStrangerTakesTheAddressOfASeed: a stranger at the address of a seed comes
// too late to matter.
func TestNodeStaysReadyWhenAStrangerTakesTheAddressOfASeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(parttest.KeyA), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
		time.Sleep(time.Minute)
		nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(parttest.KeyB))
		time.Sleep(2 * time.Minute)
		if err := n.Ready(); err != nil || !strings.Contains(nodetest.ProblemOf(n, selkie.ProblemNoSeed), "another key") {
			t.Errorf("%v, %q", err, nodetest.ProblemOf(n, selkie.ProblemNoSeed))
		}
	})
}

// TestSavedMembersAreNoAnswer: they may be gone, or have other keys by now.
func TestSavedMembersAreNoAnswer(t *testing.T) {
	t.Parallel()
	key, dir := selkie.NewKey(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		keep := func(c *selkie.Config) { c.DataDir = dir }
		other := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(key))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(key), nodetest.Seeds(parttest.Addr(0)), keep)
		time.Sleep(5 * time.Second)
		n.Close()
		other.Close()
		nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(selkie.NewKey()))
		n = nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(key), nodetest.Seeds(parttest.Addr(0)), keep)
		time.Sleep(time.Second)
		nodetest.WantStates(t, n, selkie.Alive, 2) // as far as the disk knows
		if time.Sleep(10 * time.Second); n.Ready() == nil {
			t.Error("ready though the only seed has another key")
		}
	})
}

func TestJoinSaysWhatMayBeWrong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		key := selkie.NewKey()
		n := nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(key), func(c *selkie.Config) { c.Cluster = "seals" })
		nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(selkie.NewKey()), func(c *selkie.Config) { c.Cluster = "seals" })
		network.Change(func(network *mem.Network) {
			network.CutStream = func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(2) }
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := n.Join(ctx, parttest.Addr(1), parttest.Addr(2), parttest.Addr(3))
		want := fmt.Sprintf("selkie: no seed answered in 10 s: %s: running, with another cluster name, another key or another version, or it has left; "+
			"%s: not running, or a firewall; %s: not running (this member uses cluster %q, key %v); the log of the seed says what differs", parttest.Addr(1), parttest.Addr(2), parttest.Addr(3), "seals", key.ID())
		if err == nil || err.Error() != want || !errors.Is(err, selkie.ErrNoSeed) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	})
}

func TestJoiningWorksOverStreamsAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Lost = func(_, _ netip.AddrPort) bool { return true }
		key := selkie.NewKey()
		nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(key))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(key))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := n.Join(ctx, parttest.Addr(0)); err != nil {
			t.Error(err)
		}
	})
}

// TestFailedJoinLeavesNoProblem: its error says all, and there are no seeds.
func TestFailedJoinLeavesNoProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		ctx, cancel := context.WithTimeout(t.Context(), 2*seedset.Timeout)
		defer cancel()
		if err := n.Join(ctx, parttest.Addr(1)); !errors.Is(err, selkie.ErrNoSeed) {
			t.Errorf("Join: %v", err)
		}
		if got := nodetest.ProblemOf(n, selkie.ProblemNoSeed); got != "" {
			t.Errorf("there is no seed, and it says %q", got)
		}
	})
}

func TestSeedsAreReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		ended := make(chan struct{})
		n := nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(7)), sources(selkie.SeedSource{Name: "old", Find: func(ctx context.Context) ([]string, error) {
			<-ctx.Done()
			close(ended)
			return []string{parttest.Addr(8)}, nil
		}}))
		time.Sleep(12 * time.Second)
		if nodetest.ProblemOf(n, selkie.ProblemNoSeed) == "" {
			t.Error("nobody answered, and it does not say so")
		}
		if err := n.SetSeeds([]string{"10.0.0.1,10.0.0.2"}); err == nil {
			t.Error("a list was taken for a seed")
		}
		if err := n.SetSeeds(nil, selkie.SeedSource{Name: "empty"}); err == nil {
			t.Error("a source without a function was taken")
		}
		if err := n.SetSeeds(nil); err != nil {
			t.Fatal(err)
		}
		<-ended
		if got := nodetest.ProblemOf(n, selkie.ProblemNoSeed); got != "" {
			t.Errorf("there is no seed any more, and it says %q", got)
		}
		for _, at := range []string{parttest.Addr(7), parttest.Addr(8)} {
			nodetest.Start(t, network, at)
		}
		late := nodetest.Start(t, network, parttest.Addr(1))
		if err := n.SetSeeds([]string{parttest.Addr(1)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		nodetest.WantState(t, n, parttest.Addr(1), selkie.Alive)
		nodetest.WantStates(t, late, selkie.Alive, 2)
	})
}

// TestNumberOfSeedsIsBounded by an answer without end.
func TestNumberOfSeedsIsBounded(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		asked := make(map[netip.AddrPort]bool)
		network.Lost = func(_, to netip.AddrPort) bool { asked[to] = true; return false }
		crowd := make([]string, 5_000)
		for i := range crowd {
			crowd[i] = fmt.Sprintf("10.%d.%d.%d:1", 1+i>>16, i>>8&255, i&255)
		}
		var all []selkie.SeedSource
		for i := range 20 {
			all = append(all, from(fmt.Sprint(i), func() ([]string, error) { return crowd, nil }))
		}
		n := nodetest.Start(t, network, parttest.Addr(0), sources(all[0]))
		time.Sleep(time.Minute)
		network.Change(func(*mem.Network) {
			if len(asked) != seedset.MaxAddresses {
				t.Errorf("%d addresses asked for one source", len(asked))
			}
			clear(asked)
		})
		if err := n.SetSeeds(nil, all...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		network.Change(func(*mem.Network) {
			if len(asked) < seedset.MaxAddresses || len(asked) > seedset.MaxSeeds {
				t.Errorf("%d addresses asked for twenty", len(asked))
			}
		})
		if text := nodetest.ProblemOf(n, selkie.ProblemNoSeed); len(text) == 0 || len(text) > 1000 {
			t.Errorf("it says so in %d bytes", len(text))
		}
	})
}

// TestFailuresThatRepeatAreLoggedRarely, whether they last or come and go, and however
// their text changes.
func TestFailuresThatRepeatAreLoggedRarely(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var lines atomic.Int64
		log := slog.New(slog.NewTextHandler(counter{&lines}, nil))
		slow := func(c *selkie.Config) { c.Protocol.Period = time.Minute } // for eleven days
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0), slow)
		var asked atomic.Int64
		n := nodetest.Start(t, network, parttest.Addr(1), slow, nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Log = log }, sources(
			from("gone", func() ([]string, error) { return nil, fmt.Errorf("no such host: %d", asked.Add(1)) }),
			from("moody", func() ([]string, error) {
				if asked.Load()%3 == 0 {
					return []string{parttest.Addr(0)}, nil
				}
				return nil, errors.New("try again")
			}),
		))
		time.Sleep(time.Minute)
		if lines.Load() < 2 {
			t.Error("nothing says that two sources fail")
		}
		time.Sleep(24 * time.Hour)
		if got := lines.Load(); got > 15 {
			t.Errorf("%d lines on the first day", got)
		}
		lines.Store(0)
		time.Sleep(10 * 24 * time.Hour)
		if got := lines.Load(); got < 10 || got > 40 {
			t.Errorf("%d lines in the next ten days", got)
		}
		if err := n.Ready(); err != nil {
			t.Error(err)
		}
	})
}

// counter counts what is written.
type counter struct{ lines *atomic.Int64 }

func (c counter) Write(b []byte) (int, error) {
	c.lines.Add(1)
	return len(b), nil
}

func TestRemovedSeedIsNoProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), nodetest.Seeds(parttest.Addr(1)))
		time.Sleep(seedset.Timeout + time.Second)
		assert.Equal(t, "problems with the seed", len(n.Problems()), 1)
		if n.Stats().Protocol.Sent[swim.MessageAnnounce] == 0 {
			t.Error("the core does not contact the seed")
		}
		assert.Must(t, n.SetSeeds(nil))
		assert.Equal(t, "problems without it", n.Problems(), nil)
	})
}
