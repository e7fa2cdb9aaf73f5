package services

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A fakeKernel has one listener at each port that a test opens, and refuses all test connections.
type fakeKernel struct {
	mu      sync.Mutex
	table   ports.Table
	err     error
	queries int
}

// listen replaces all listeners by those at some addresses, and makes queries return an error.
func (k *fakeKernel) listen(addrs string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.table = make(ports.Table)
	k.err = err
	for text := range strings.FieldsSeq(addrs) {
		at := netip.MustParseAddrPort(text)
		k.table[at.Port()] = []ports.Socket{{IP: at.Addr()}}
	}
}

func (k *fakeKernel) Sockets(map[uint16]bool) (ports.Table, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.queries++
	return k.table, k.err
}

func (*fakeKernel) Connect(context.Context, netip.AddrPort) ports.Answer { return ports.Refused }

func (*fakeKernel) Send(context.Context, netip.AddrPort) ports.Answer { return ports.Refused }

func (*fakeKernel) MayLeadToLoopback(netip.Addr) bool { return false }

// queriesIn returns how often the kernel is asked in some time from now.
func (k *fakeKernel) queriesIn(d time.Duration) int {
	count := func() int {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.queries
	}
	before := count()
	time.Sleep(d)
	return count() - before
}

// newWatchingManager returns a manager without a node, whose checks always pass. Port 9 is
// forwarded.
func newWatchingManager(t *testing.T, kernel *fakeKernel, inherited []Saved, services, checks string) *Manager {
	t.Helper()
	m := New(Config{
		Self:           netip.MustParseAddr("10.0.0.1"),
		RunCheck:       func(healthcheck.Check, context.Context) healthcheck.Result { return healthcheck.Result{} },
		Ports:          kernel,
		ForwardedPorts: []uint16{9},
		Log:            slog.New(slog.DiscardHandler),
	})
	t.Cleanup(m.Close)
	offers, err := ParseOffers(strings.Fields(services))
	assert.Must(t, err)
	assert.Must(t, AddChecks(offers, strings.Fields(checks)))
	m.Inherit(inherited)
	assert.Must(t, m.Configure(offers, time.Second))
	return m
}

func attachNode(t *testing.T, m *Manager) {
	t.Helper()
	m.Attach(nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1"))
}

// wantFailures waits, and compares the failures of what a manager offers.
func wantFailures(t *testing.T, m *Manager, wait time.Duration, want ...string) {
	t.Helper()
	synctest.Sleep(wait)
	offered := m.All()
	if m.node != nil {
		offered = slices.Collect(m.node.Self().Services())
	}
	var got []string
	for _, s := range offered {
		if s.Failure != "" {
			got = append(got, fmt.Sprint(s.Name, " ", s.Failure))
		}
	}
	slices.Sort(got)
	assert.Equal(t, "the failures", got, want)
}

func atPort(name string, port uint16) selkie.Service {
	return selkie.Service{Name: name, Addr: netip.AddrPortFrom(netip.Addr{}, port)}
}

func TestOneQueryWatchesTheInstancesOfAllSources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kernel := new(fakeKernel)
		kernel.listen("127.0.0.1:1 127.0.0.1:2 127.0.0.1:3 127.0.0.1:4 127.0.0.1:9", nil)
		m := newWatchingManager(t, kernel, nil, "plain=1 checked=2 silent=5 forwarded=9", "checked=exec=true")
		attachNode(t, m)
		assert.Must(t, m.registry.register(atPort("registered", 3), time.Hour))
		held := atPort("leased", 4)
		held.Token = 1
		m.OfferLeased([]selkie.Service{held})
		wantFailures(t, m, 2*lookPause,
			"checked listens only on loopback", "leased listens only on loopback",
			"plain listens only on loopback", "registered listens only on loopback")

		kernel.listen("0.0.0.0:1 0.0.0.0:2 0.0.0.0:3 0.0.0.0:4 0.0.0.0:9", nil)
		wantFailures(t, m, 1500*time.Millisecond)
		assert.Equal(t, "queries in ten seconds", kernel.queriesIn(10*time.Second), 10)

		kernel.listen("", nil)
		wantFailures(t, m, 2*time.Second, "leased no longer listens", "plain no longer listens", "registered no longer listens")
	})
}

func TestAgentWithoutInstancesNeverAsksTheKernel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kernel := new(fakeKernel)
		attachNode(t, newWatchingManager(t, kernel, nil, "", ""))
		assert.Equal(t, "queries", kernel.queriesIn(time.Minute), 0)
	})
}

func TestFailedQueryWithholdsNothingAndForgetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kernel := new(fakeKernel)
		kernel.listen("127.0.0.1:1 0.0.0.0:2", nil)
		m := newWatchingManager(t, kernel, nil, "db=1 web=2", "")
		attachNode(t, m)
		wantFailures(t, m, time.Second, "db listens only on loopback")
		kernel.listen("", errors.New("too many open files"))
		wantFailures(t, m, time.Minute)
		kernel.listen("0.0.0.0:1", nil)
		wantFailures(t, m, time.Second, "web no longer listens")
	})
}

func TestDeadServersStayWithheldAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kernel := new(fakeKernel)
		kernel.listen("0.0.0.0:1 0.0.0.0:2", nil)
		before := newWatchingManager(t, kernel, nil, "web=1 syslog=514", "")
		assert.Must(t, before.registry.register(atPort("api", 2), time.Hour))
		before.LookAtPorts()
		ofSettings, ofRegistry := before.Save()

		kernel.listen("", nil)
		after := newWatchingManager(t, kernel, ofSettings, "web=1 syslog=514", "")
		after.Restore(ofRegistry)
		after.LookAtPorts()
		wantFailures(t, after, 0, "api no longer listens", "web no longer listens")
	})
}

func TestDeadServersStayWithheldAcrossAReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		kernel := new(fakeKernel)
		boot := func(services string, want ...string) {
			t.Helper()
			m := New(Config{Self: netip.MustParseAddr("10.0.0.1"), StandbyDir: dir, Ports: kernel, Log: slog.New(slog.DiscardHandler)})
			defer m.Close()
			offers, err := ParseOffers(strings.Fields(services))
			assert.Must(t, err)
			assert.Must(t, m.Configure(offers, time.Second))
			m.LookAtPorts()
			wantFailures(t, m, 0, want...)
		}
		kernel.listen("0.0.0.0:1", nil)
		boot("web=1 late=2")
		kernel.listen("", nil)
		boot("web=1 late=2", "web no longer listens")
		boot("web=1 late=2", "web no longer listens")
		boot("late=2")
		boot("web=1 late=2")
	})
}
