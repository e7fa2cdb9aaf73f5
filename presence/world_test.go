package presence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

// A world is a cluster on a simulated LAN whose members have the table "online".
type world struct {
	t         *testing.T
	network   *simnet.Network
	configure []func(*selkie.Config)
	limits    limits
	members   []*member
}

// A member is one process. own has the entries that it has set.
type member struct {
	*Table
	addr   netip.AddrPort
	socket *simnet.Socket // It is nil at a site.
	own    map[string]string
}

// A listing has entries in a form that can be compared.
type listing map[place]string

func newWorld(t *testing.T, configure ...func(*selkie.Config)) *world {
	return &world{t: t, network: nodetest.NewSimulatedLAN(), configure: configure, limits: defaultLimits}
}

// inWorld runs a test in virtual time, with members whose tables are ready.
func inWorld(t *testing.T, size int, test func(*testing.T, *world), configure ...func(*selkie.Config)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, configure...)
		w.grow(size)
		test(t, w)
	})
}

// grow starts members, and waits until all know each other.
func (w *world) grow(count int) {
	w.t.Helper()
	for range count {
		w.members = append(w.members, w.start(len(w.members)))
		time.Sleep(37 * time.Millisecond)
	}
	w.within(2*time.Minute, w.checkMembers)
	w.within(10*time.Second, w.checkTables)
}

// startNode starts a node that has not opened the table.
func (w *world) startNode(i int) (*selkie.Node, *simnet.Socket) {
	var socket *simnet.Socket
	options := append([]func(*selkie.Config){func(c *selkie.Config) {
		c.Seeds = []string{parttest.Addr(0), parttest.Addr(1)}
		if i == 0 && len(w.members) == 0 {
			c.Seeds = nil // This one starts the cluster.
		}
		socket = c.Transport.(*simnet.Socket)
	}}, w.configure...)
	return nodetest.Start(w.t, w.network, parttest.Addr(i), options...), socket
}

func (w *world) start(i int) *member { return w.open(w.startNode(i)) }

func (w *world) open(node *selkie.Node, socket *simnet.Socket) *member {
	table, err := open(node, "online", w.limits)
	assert.Must(w.t, err)
	return &member{table, node.Self().Addr(), socket, make(map[string]string)}
}

// cut drops all packets on some paths, or on none if the rule is nil.
func (w *world) cut(rule nodetest.Rule) {
	w.network.Change(func(c *simnet.Conditions) {
		c.Cut = nil
		if rule != nil {
			c.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, rule)
		}
	})
}

func (w *world) within(limit time.Duration, check func() error) time.Duration {
	w.t.Helper()
	return within(w.t, limit, check)
}

// within fails the test unless a check passes in time, and returns how long that took.
func within(t *testing.T, limit time.Duration, check func() error) time.Duration {
	t.Helper()
	began := time.Now()
	for {
		synctest.Wait()
		err := check()
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) >= limit {
			t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(min(limit/10, 250*time.Millisecond))
	}
}

// checkMembers returns an error unless all members are ready, and list each other as alive.
func (w *world) checkMembers() error {
	for _, m := range w.members {
		for _, other := range w.members {
			if seen, _ := m.node.Member(other.addr); seen.ID != other.node.Self().ID || seen.State != selkie.Alive {
				return fmt.Errorf("%v lists %v as %v", m.addr, other.addr, seen)
			}
		}
		err := m.node.Ready()
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *world) checkTables() error { return checkTables(w.members...) }

// checkTables returns an error unless every table is ready and has exactly the entries of all
// members.
func checkTables(members ...*member) error {
	truth := entriesOf(members...)
	for _, m := range members {
		err := errors.Join(m.Ready(), m.listing().differs(truth))
		if err != nil {
			return fmt.Errorf("%v: %w", m.addr, err)
		}
	}
	return nil
}

func entriesOf(members ...*member) listing {
	truth := make(listing)
	for _, m := range members {
		for key, value := range m.own {
			truth[place{m.addr, key}] = value
		}
	}
	return truth
}

func (l listing) differs(want listing) error {
	if maps.Equal(l, want) {
		return nil
	}
	for at, value := range want {
		if got, ok := l[at]; !ok || got != value {
			return fmt.Errorf("%d entries instead of %d; %v is %.40q instead of %.40q", len(l), len(want), at, got, value)
		}
	}
	return fmt.Errorf("%d entries instead of %d", len(l), len(want))
}

func (m *member) listing() listing {
	l := make(listing)
	for _, e := range m.snapshot() {
		l[place{e.Member.Addr(), e.Key}] = string(e.Value)
	}
	return l
}

func (m *member) set(t testing.TB, key, value string) {
	t.Helper()
	assert.Must(t, m.Set(key, []byte(value)))
	m.own[key] = value
}

func (m *member) delete(key string) {
	m.Delete(key)
	delete(m.own, key)
}

const device = `{"device":"phone"}`

// user returns a key of 16 bytes.
func user(number int) string { return fmt.Sprintf("user-%011d", number) }

// logIn adds the users from first to just before end.
func (m *member) logIn(t testing.TB, first, end int) {
	for number := first; number < end; number++ {
		m.set(t, user(number), device)
	}
}

// kill ends the process. Its machine refuses connections afterwards.
func (m *member) kill() {
	m.socket.Kill()
	m.node.Close()
}

// loseBroadcasts takes broadcasts away from the table until stop is called, which has the effect of
// a full queue. The node hands each message to one of its receivers, and these outnumber the
// table's.
func (m *member) loseBroadcasts() (stop func() (lost int)) {
	ctx, cancel := context.WithCancel(m.ctx)
	var receivers sync.WaitGroup
	var counts [8]int
	for i := range counts {
		receivers.Go(func() {
			for message := range m.topic.Receive(ctx) {
				if message.Kind == selkie.KindRequest {
					m.serve(message)
					continue
				}
				counts[i]++
			}
		})
	}
	return func() (lost int) {
		cancel()
		receivers.Wait()
		for _, count := range counts {
			lost += count
		}
		return lost
	}
}

// A mirror follows a table with Watch.
type mirror struct {
	mu      sync.Mutex
	entries listing
	batches [][]Entry
}

func (m *member) mirror(t *testing.T) *mirror {
	copied := &mirror{entries: make(listing)}
	go func() {
		for batch := range m.Watch(t.Context()) {
			copied.apply(t, batch)
		}
	}()
	synctest.Wait()
	return copied
}

func (m *mirror) apply(t *testing.T, batch []Entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.batches = append(m.batches, batch)
	for _, e := range batch {
		at := place{e.Member.Addr(), e.Key}
		old, had := m.entries[at]
		if had == (e.Value != nil) && old == string(e.Value) {
			t.Errorf("the watcher got %v, which has not changed", at)
		}
		m.entries[at] = string(e.Value)
		if e.Value == nil {
			delete(m.entries, at)
		}
	}
}

func (m *mirror) listing() listing {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.entries)
}

func (m *mirror) history() [][]Entry {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.batches
}

// sizes returns the lengths of all batches so far.
func (m *mirror) sizes() (lengths []int) {
	for _, batch := range m.history() {
		lengths = append(lengths, len(batch))
	}
	return lengths
}

func addrOf(i int) netip.AddrPort { return netip.MustParseAddrPort(parttest.Addr(i)) }

// startOnMachine starts a node that follows the address of its machine.
func startOnMachine(t *testing.T, w *world, i int) (*nodetest.Machine, *selkie.Node) {
	machine := nodetest.NewMachine(w.network, addrOf(i))
	cfg := selkie.Config{Transport: machine.ListenOnAll(), Advertise: nodetest.AnySubnet, Seeds: []string{parttest.Addr(0)}}
	node, err := nodetest.StartWith(t, testhook.Hooks{Interfaces: machine.Interfaces}, cfg)
	assert.Must(t, err)
	return machine, node
}
