package nodes

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func wantEndpoints(t *testing.T, nodes []*selkie.Node, want string) {
	t.Helper()
	for _, n := range nodes {
		var got []string
		for _, e := range nodetest.Usable(n, "web") {
			got = append(got, e.String())
		}
		assert.Equal(t, fmt.Sprint("endpoints at ", n.Self().Addr()), strings.Join(got, " "), want)
	}
}

func wantTags(t *testing.T, n *selkie.Node, want string) {
	t.Helper()
	assert.Equal(t, "tags", fmt.Sprint(maps.Collect(n.Self().Tags())), "map["+want+"]")
}

func tagging(tags map[string]string) func(*selkie.Config) {
	return func(c *selkie.Config) { c.Tags = tags }
}

func TestEndpointsFollowOffersFailuresAndDrains(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 3, func(t *testing.T, r *nodetest.Rack) {
		a, b := r.Nodes[0], r.Nodes[1]
		for _, step := range []struct {
			do   func() error
			want string
		}{
			{func() error { return b.Offer(nodetest.Web) }, "10.0.0.2:8080"},
			{func() error {
				return a.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.9.0.1:80")})
			}, "10.0.0.2:8080 10.9.0.1:80"},
			{func() error {
				return a.Offer(selkie.Service{Name: "web", Addr: nodetest.Web.Addr, Failure: "status 503"})
			}, "10.0.0.2:8080"},
			{func() error { return a.Offer(nodetest.Web) }, "10.0.0.1:8080 10.0.0.2:8080"},
			{func() error { return b.Drain("") }, "10.0.0.1:8080"},
			{func() error { return a.Withdraw("web") }, ""},
			{b.Resume, "10.0.0.2:8080"},
			{func() error { return b.Leave(t.Context()) }, ""},
		} {
			assert.Must(t, step.do())
			time.Sleep(time.Second)
			wantEndpoints(t, []*selkie.Node{a, r.Nodes[2]}, step.want)
		}
		assert.Equal(t, "events", r.Seen[2].Kinds(parttest.Addr(1)), "updated updated updated left")
	})
}

func TestKilledMemberIsNoEndpointBeforeItsVerdict(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 6, func(t *testing.T, r *nodetest.Rack) {
		assert.Must(t, r.Nodes[5].Offer(nodetest.Web))
		time.Sleep(time.Second)
		assert.Must(t, r.Nodes[5].Close())
		time.Sleep(100 * time.Millisecond)
		wantEndpoints(t, r.Nodes[:5], "")
		for _, n := range r.Nodes[:5] {
			nodetest.WantState(t, n, parttest.Addr(5), selkie.Suspect)
			assert.Equal(t, "owners, which stay for the grace", len(n.OwnersOf("web", "key", 1)), 1)
		}
	})
}

func TestBadOffersChangeNothing(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		for want, s := range map[string]selkie.Service{
			`"Web" is not a valid service name`: {Name: "Web", Addr: nodetest.Web.Addr},
			"web: the port":                     {Name: "web"},
			"has a zone":                        {Name: "web", Addr: netip.MustParseAddrPort("[fe80::1%eth0]:80")},
		} {
			if err := n.Offer(s); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v: %v", s, err)
			}
		}
		assert.Equal(t, "a bad name is withdrawn", n.Withdraw("Web") == nil, false)
		assert.Must(t, n.SetTag("a", strings.Repeat("x", selkie.MaxMetadata-20)))
		assert.WantError(t, "Offer", n.Offer(nodetest.Web), swim.ErrTooBig)
		assert.Must(t, n.SetTags(nil))
		wantTags(t, n, "")

		assert.Must(t, n.Drain(""))
		assert.WantError(t, "a weight that Resume could not publish", n.SetTag("weight", strings.Repeat("0", selkie.MaxMetadata)), swim.ErrTooBig)
		assert.Must(t, errors.Join(n.Resume(), n.Close()))
		assert.WantError(t, "Resume", n.Resume(), selkie.ErrClosed)
	})
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		assert.WantError(t, "Drain", n.Drain(""), errors.ErrUnsupported)
	}, func(c *selkie.Config) { c.Wire = selkie.WireFoca })
}

func TestFullTagsLeaveRoomForADrain(t *testing.T) {
	nodetest.InRack(t, 2, func(t *testing.T, r *nodetest.Rack) {
		full, other := r.Nodes[0], r.Nodes[1]
		size := selkie.MaxMetadata
		for full.SetTag("a", strings.Repeat("x", size)) != nil {
			size--
		}
		reason := strings.Repeat("y", 200)
		assert.Must(t, full.Drain(reason))
		assert.Must(t, full.ReloadKeys(parttest.KeyA, parttest.KeyB))
		assert.WantError(t, "a larger tag", full.SetTag("a", strings.Repeat("x", size+1)), swim.ErrTooBig)
		time.Sleep(5 * time.Second)
		seen, _ := other.Member(full.Self().Addr())
		got, _ := seen.Drained()
		assert.Equal(t, "the reason that the other member sees", got, reason)
		assert.Must(t, full.Resume())
	})
}

func TestReasonsAreCut(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		long := strings.Repeat("€", 100)
		assert.Must(t, errors.Join(n.Offer(selkie.Service{Name: "web", Addr: nodetest.Web.Addr, Failure: long}), n.Drain(long)))
		reason, _ := n.Self().Drained()
		assert.Equal(t, "reason", reason, long[:198])
		assert.Equal(t, "services", slices.Collect(n.Self().Services()), []selkie.Service{{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:8080"), Failure: long[:198]}})
	})
}

func TestTagsOfTheProgramAndOfDrainsDoNotUndoEachOther(t *testing.T) {
	t.Parallel()
	const offer = "selkie.service.web:0.0.0.0:8080"
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		wantTags(t, n, "selkie.drained:warming up weight:0")
		assert.Must(t, n.Offer(nodetest.Web))
		read := maps.Collect(n.Self().Tags())
		read["role"] = "db"
		assert.Must(t, errors.Join(n.SetTags(read), n.Resume()))
		wantTags(t, n, "role:db "+offer+" weight:3")
		assert.Must(t, n.Withdraw("web"))
		assert.Equal(t, "an old copy offers the service again", n.SetTags(read) == nil, false)
		delete(read, "selkie.service.web")
		assert.Must(t, n.SetTags(read))
		wantTags(t, n, "role:db weight:3")

		assert.Must(t, errors.Join(n.Offer(nodetest.Web), n.Drain("deploy"), n.SetTags(nil), n.ReloadKeys(parttest.KeyA, parttest.KeyB)))
		wantTags(t, n, "selkie.drained:deploy "+offer+" weight:0")
		assert.Must(t, errors.Join(n.SetTags(maps.Collect(n.Self().Tags())), n.Resume()))
		wantTags(t, n, offer)

		assert.Must(t, errors.Join(n.Drain(""), n.SetTag("weight", "0"), n.Resume()))
		wantTags(t, n, offer+" weight:0")
		assert.Equal(t, "a drain is set as a tag", n.SetTag("selkie.drained", "") == nil, false)
	}, tagging(map[string]string{"weight": "3"}), nodetest.WithKeys(parttest.KeyA), func(c *selkie.Config) { c.Drained = "warming up" })
}

func TestResumeAndWithdrawEndWhatWasSetByHand(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		assert.Must(t, n.SetTag("selkie.service.db", "0.0.0.0:1"))
		wantTags(t, n, "selkie.drained:old selkie.service.db:0.0.0.0:1")
		assert.Must(t, n.Resume())
		wantTags(t, n, "selkie.service.db:0.0.0.0:1")
		assert.Must(t, n.Withdraw("db"))
		wantTags(t, n, "")
	}, tagging(map[string]string{"selkie.drained": "old"}))
}

func TestDrainDoesNotChangeWhatSetTagsDoesWithServices(t *testing.T) {
	t.Parallel()
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		assert.Must(t, errors.Join(n.Drain("deploy"), n.SetTags(map[string]string{"selkie.service.web": "0.0.0.0:2"})))
		wantTags(t, n, "selkie.drained:deploy selkie.service.web:0.0.0.0:2 weight:0")
		assert.Must(t, errors.Join(n.Resume(), n.SetTag("selkie.service.web", "0.0.0.0:3")))
		wantTags(t, n, "selkie.service.web:0.0.0.0:3")
		assert.Must(t, n.SetTags(nil))
		wantTags(t, n, "")
	}, tagging(map[string]string{"selkie.service.db": "0.0.0.0:1"}))
}

func TestSetTagsDropsNothingSilently(t *testing.T) {
	t.Parallel()
	var log *assert.LogBook
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		assert.Must(t, errors.Join(n.Offer(nodetest.Web), n.Drain("deploy"), n.Resume()))
		for _, key := range []string{"selkie.service.web", "selkie.service.new", "selkie.drained"} {
			if err := n.SetTags(map[string]string{key: "0.0.0.0:2"}); err == nil || !strings.Contains(err.Error(), key) {
				t.Errorf("%s: %v", key, err)
			}
		}
		assert.Must(t, n.SetTag("selkie.service.db", "0.0.0.0:2"))
		wantTags(t, n, "selkie.service.db:0.0.0.0:2 selkie.service.web:0.0.0.0:8080")
		assert.Must(t, n.SetTags(map[string]string{"selkie.drained": "deploy", "weight": "0"}))
		wantTags(t, n, "selkie.service.web:0.0.0.0:8080")
		assert.Must(t, n.Close())
		log.Want(t, "a drain that has ended")
	}, tagging(map[string]string{"selkie.service.db": "0.0.0.0:1"}), func(c *selkie.Config) { log = assert.LogOf(&c.Log, slog.LevelWarn) })
}

func TestNodeThatHasLeftAnnouncesNothingUntilItJoins(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 2, func(t *testing.T, r *nodetest.Rack) {
		n := r.Nodes[1]
		assert.Must(t, errors.Join(n.Offer(nodetest.Web), n.Leave(t.Context())))
		assert.WantError(t, "Offer", n.Offer(nodetest.Web), swim.ErrLeft)
		assert.WantError(t, "Withdraw", n.Withdraw("web"), swim.ErrLeft)
		assert.WantError(t, "Resume", n.Resume(), swim.ErrLeft)
		assert.WantError(t, "Drain", n.Drain(""), swim.ErrLeft)
		assert.Must(t, errors.Join(n.SetTags(map[string]string{"a": "b"}), n.Join(t.Context(), parttest.Addr(0)), n.Resume()))
		time.Sleep(time.Second)
		wantEndpoints(t, r.Nodes, "10.0.0.2:8080")
	})
}

func TestMalformedServicesOfOthersAreSkippedAndCounted(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 2, func(t *testing.T, r *nodetest.Rack) {
		assert.Must(t, r.Nodes[1].SetTags(map[string]string{
			"selkie.service.": "0.0.0.0:1", "selkie.service.DB": "0.0.0.0:1", "selkie.service.db": "port 1", "selkie.service.web": "[::]:8080",
		}))
		time.Sleep(time.Minute)
		wantEndpoints(t, r.Nodes, "10.0.0.2:8080")
		assert.Equal(t, "endpoints of db", len(nodetest.Usable(r.Nodes[0], "db")), 0)
		assert.Equal(t, "count", r.Nodes[0].Stats().BadServices, 3)
	})
}

func TestWeightThatIsNoWholeNumberIsWarnedOfOnce(t *testing.T) {
	t.Parallel()
	var log *assert.LogBook
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		for _, tag := range [][2]string{{"role", "db"}, {"weight", "2"}, {"weight", "-1"}, {"weight", ""}} {
			assert.Must(t, n.SetTag(tag[0], tag[1]))
		}
		assert.Must(t, n.Close())
		log.Want(t, "weight=1.5", "weight=-1", `weight=""`)
	}, tagging(map[string]string{"weight": "1.5"}), func(c *selkie.Config) { log = assert.LogOf(&c.Log, slog.LevelWarn) })
}

func TestDrainedMemberOwnsNoKeys(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 2, func(t *testing.T, r *nodetest.Rack) {
		assert.Must(t, errors.Join(r.Nodes[0].Offer(nodetest.Web), r.Nodes[1].Offer(nodetest.Web), r.Nodes[1].Drain("")))
		time.Sleep(time.Second)
		for _, n := range r.Nodes {
			for _, owners := range [][]selkie.Member{n.Owners("key", 2), n.OwnersOf("web", "key", 2)} {
				assert.Equal(t, "owners", fmt.Sprint(owners), "["+parttest.Addr(0)+" alive]")
			}
			assert.Equal(t, "owners of nothing", len(n.OwnersOf("db", "key", 2)), 0)
		}
	})
}

func TestFigureOfADrain(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, scaled(30, 100), func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		for percent, limit := range map[int]time.Duration{0: time.Second / 2, 10: 2 * time.Second} {
			network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return rand.IntN(100) < percent } })
			var times []time.Duration
			for _, n := range nodes[:scaled(2, 30)] {
				assert.Must(t, n.Drain("deploy"))
				times = append(times, timeUntil(nodes, 0, func(other *selkie.Node) bool {
					m, _ := other.Member(n.Self().Addr())
					_, isDrained := m.Drained()
					return isDrained
				}))
				assert.Must(t, n.Resume())
				time.Sleep(5 * time.Second)
			}
			slices.Sort(times)
			t.Logf("the median at %d %% loss: %v", percent, times[len(times)/2])
			assert.AtMost(t, fmt.Sprintf("the worst trial at %d %% loss", percent), slices.Max(times), limit)
		}
	}, named("member"))
}

func instance(name string, port uint16, failure string) selkie.Service {
	return selkie.Service{Name: name, Addr: netip.AddrPortFrom(netip.Addr{}, port), Failure: failure}
}

func TestEveryInstanceIsAnEndpointAndItsMemberOwnsKeysOnce(t *testing.T) {
	t.Parallel()
	nodetest.InRack(t, 2, func(t *testing.T, r *nodetest.Rack) {
		n, other := r.Nodes[0], r.Nodes[1]
		assert.Must(t, n.Offer(instance("old", 9, "")))
		assert.Must(t, n.SetServices([]selkie.Service{instance("web", 83, ""), instance("web", 81, "full"), instance("db", 5, ""), instance("web", 82, "")}))
		// The tag selkie.service.NAME has a healthy instance.
		wantTags(t, n, "selkie.instance.web.2:0.0.0.0:83 selkie.instance.web.3:0.0.0.0:81 full selkie.service.db:0.0.0.0:5 selkie.service.web:0.0.0.0:82")
		assert.Equal(t, "services", fmt.Sprint(slices.Collect(n.Self().Services())), "[{db 10.0.0.1:5  0  } {web 10.0.0.1:81 full 0  } {web 10.0.0.1:82  0  } {web 10.0.0.1:83  0  }]")
		assert.Must(t, n.SetTags(maps.Collect(n.Self().Tags())))
		assert.Equal(t, "a bad instance is accepted", n.SetServices([]selkie.Service{instance("web", 81, ""), instance("web", 0, "")}) == nil, false)
		time.Sleep(time.Second)
		wantEndpoints(t, r.Nodes, "10.0.0.1:82 10.0.0.1:83")
		assert.Equal(t, "owners", len(other.OwnersOf("web", "key", 3)), 1)
		assert.Equal(t, "malformed tags", other.Stats().BadServices, 0)

		assert.Must(t, n.Offer(instance("web", 80, "")))
		wantTags(t, n, "selkie.service.db:0.0.0.0:5 selkie.service.web:0.0.0.0:80")
		assert.Must(t, n.SetServices([]selkie.Service{instance("web", 80, ""), instance("web", 80, "twice")}))
		assert.Equal(t, "services", fmt.Sprint(slices.Collect(n.Self().Services())), "[{web 10.0.0.1:80  0  }]")
		assert.Must(t, n.Withdraw("web"))
		wantTags(t, n, "")
	})
}

func TestASecondAccusationIsAnEventOnlyForAMemberWithServices(t *testing.T) {
	t.Parallel()
	for _, hasService := range []bool{false, true} {
		nodetest.InRack(t, 5, func(t *testing.T, r *nodetest.Rack) {
			frozen := r.Nodes[4].Self().Addr()
			if hasService {
				assert.Must(t, r.Nodes[4].Offer(nodetest.Web))
			}
			time.Sleep(10 * time.Second)
			nodetest.Cut(r.Network, simnet.UDP|simnet.TCP, nodetest.Around(frozen.String()))
			confirmed := make(map[*selkie.Node]bool) // while it was a suspect
			for range 1000 {
				time.Sleep(10 * time.Millisecond)
				for _, n := range r.Nodes[:4] {
					if m, _ := n.Member(frozen); m.State == selkie.Suspect && m.Cause.Confirmed > 0 {
						confirmed[n] = true
						assert.Equal(t, "is an endpoint", len(nodetest.Usable(n, "web")) == 1, hasService)
					}
				}
			}
			if hasService {
				assert.Equal(t, "members that saw a confirmation", len(confirmed), 4)
				return
			}
			for _, seen := range r.Seen[:4] {
				assert.Equal(t, "events other than suspicions", seen.Kinds(frozen.String()), "down")
			}
		})
	}
}
