package nodes

import (
	"context"
	"crypto/tls"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

// This file has machines whose addresses, clocks and paths are not what their members expect.

// startOnMachine starts a member with a service on a machine whose address can change.
func startOnMachine(t *testing.T, machine *nodetest.Machine, cfg selkie.Config, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	cfg.Name, cfg.Seeds = "mover", []string{parttest.Addr(0)}
	for _, f := range configure {
		f(&cfg)
	}
	n, err := nodetest.StartWith(t, testhook.Hooks{Interfaces: machine.Interfaces}, cfg)
	assert.Must(t, err)
	assert.Must(t, n.Offer(nodetest.Web))
	time.Sleep(20 * time.Second)
	return n
}

func TestMemberFollowsItsSubnetToANewAddress(t *testing.T) {
	t.Parallel()
	for name, protect := range map[string]func(*testing.T) func(*selkie.Config){
		"without a key": func(*testing.T) func(*selkie.Config) { return func(*selkie.Config) {} },
		"with a key":    func(*testing.T) func(*selkie.Config) { return nodetest.WithKeys(selkie.NewKey()) },
		"with TLS": func(t *testing.T) func(*selkie.Config) {
			ca := certtest.NewCA("ca")
			return nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, option := nodetest.NewSimulatedLAN(), protect(t)
				others := []*selkie.Node{
					nodetest.Start(t, network, parttest.Addr(0), option),
					nodetest.Start(t, network, parttest.Addr(1), option, nodetest.Seeds(parttest.Addr(0))),
				}
				machine := nodetest.NewMachine(network, hostAt(2))
				mover := startOnMachine(t, machine, selkie.Config{Transport: machine.ListenOnAll(), Advertise: nodetest.AnySubnet}, option)
				machine.MoveTo(hostAt(3))
				time.Sleep(10 * time.Second)
				for _, n := range others {
					m := nodetest.WantState(t, n, parttest.Addr(3), selkie.Alive)
					assert.Equal(t, "the name", m.Name(), "mover")
					endpoints := nodetest.Usable(n, nodetest.Web.Name)
					if len(endpoints) != 1 || endpoints[0].Addr() != hostAt(3).Addr() {
						t.Errorf("the endpoints are %v", endpoints)
					}
				}
				time.Sleep(time.Minute)
				assert.Must(t, mover.Ready())
				assert.Equal(t, "problems", mover.Problems(), nil)
			})
		})
	}
}

func TestLostAddressIsAProblemUntilItReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		nodetest.Start(t, network, parttest.Addr(0))
		machine := nodetest.NewMachine(network, hostAt(2))
		n := startOnMachine(t, machine, selkie.Config{Transport: network.Host(hostAt(2)).Listen(), Advertise: nodetest.AnySubnet})
		machine.Readdress(hostAt(3).Addr())
		time.Sleep(2 * time.Minute)
		text := nodetest.ProblemOf(n, selkie.ProblemAddress)
		for _, want := range []netip.Addr{hostAt(2).Addr(), hostAt(3).Addr()} {
			if !strings.Contains(text, want.String()) {
				t.Errorf("the problem does not name %v: %q", want, text)
			}
		}
		assert.Equal(t, "the address of a member whose socket cannot follow", n.Self().Addr(), hostAt(2))
		machine.Readdress(hostAt(2).Addr())
		time.Sleep(10 * time.Second)
		assert.Equal(t, "the problem", nodetest.ProblemOf(n, selkie.ProblemAddress), "")
	})
}

// The machine boots with a clock that is ahead, as if it kept local time, so its certificate looks
// expired.
func TestCertificateIsValidAgainWhenTheClockIsCorrected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, ca, template := mem.NewNetwork(), certtest.NewCA("ca"), certtest.Member()
		template.NotAfter = time.Now().Add(time.Hour)
		cert := ca.Issue(template)
		nodetest.Start(t, network, parttest.Addr(0), nodetest.OverTLS(t, cert, ca))
		var ahead atomic.Int64
		ahead.Store(int64(8 * time.Hour))
		cfg := cert.Config(ca)
		cfg.Time = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), nodetest.OverTCP(t, tcp.Config{TLS: func() *tls.Config { return cfg }}))
		time.Sleep(20 * time.Second)
		if n.Ready() == nil {
			t.Fatal("it is ready with a certificate that has expired")
		}
		ahead.Store(0)
		readyWithin(t, time.Minute, n)
	})
}

func TestPathsThatAreLongerThanTheSettingAreAProblem(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		for _, step := range []struct {
			conditions simnet.Conditions
			isProblem  bool
		}{
			{simnet.Conditions{Latency: 300 * time.Millisecond}, true},
			{simnet.Conditions{Latency: 200 * time.Millisecond}, false},
			{simnet.Conditions{Latency: time.Millisecond, DatagramLoss: 0.2}, false},
		} {
			network.Change(func(c *simnet.Conditions) { *c = step.conditions })
			time.Sleep(time.Minute)
			for _, n := range nodes {
				if text := nodetest.ProblemOf(n, selkie.ProblemLatency); strings.Contains(text, "500ms") != step.isProblem {
					t.Errorf("with %+v the problem is %q", step.conditions, text)
				}
			}
		}
	})
}

func TestProblemOfTheClockNamesTheMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		right := nodetest.StartOn(t, testhook.Hooks{}, network, 0)
		ahead := testhook.Hooks{Now: func() time.Time { return time.Now().Add(50 * time.Hour) }}
		wrong := nodetest.StartOn(t, ahead, network, 1, nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Name = "hasty" })
		time.Sleep(5 * time.Second)
		assert.Must(t, wrong.Map("m").Set("k", nil))
		time.Sleep(time.Second)
		want := `the member "hasty" at ` + parttest.Addr(1) + " is 50 hours ahead"
		if text := nodetest.ProblemOf(right, selkie.ProblemClock); !strings.Contains(text, want) {
			t.Errorf("the problem is %q, want %q", text, want)
		}
	})
}

func TestClusterThatIsRenumberedAsAWholeMeetsAtItsNewSeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, offset = 3, 10
		network := nodetest.NewSimulatedLAN()
		var seed atomic.Int64
		source := selkie.SeedSource{Name: "file", Find: func(context.Context) ([]string, error) {
			return []string{parttest.Addr(int(seed.Load())), parttest.Addr(int(seed.Load()) + 1), parttest.Addr(int(seed.Load()) + 2)}, nil
		}}
		var machines []*nodetest.Machine
		var nodes []*selkie.Node
		for i := range size {
			machines = append(machines, nodetest.NewMachine(network, hostAt(i)))
			cfg := selkie.Config{Transport: machines[i].ListenOnAll(), Advertise: nodetest.AnySubnet, Sources: []selkie.SeedSource{source}}
			nodes = append(nodes, startOnMachine(t, machines[i], cfg))
		}
		seed.Store(offset)
		for i, m := range machines {
			m.MoveTo(hostAt(offset + i))
		}
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			for i := range size {
				nodetest.WantState(t, n, parttest.Addr(offset+i), selkie.Alive)
			}
		}
	})
}
