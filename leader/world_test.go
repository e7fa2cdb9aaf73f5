package leader

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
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
	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/voter"
)

var plant = flag.Int("plant", 0, "the number of a bug in leasebugs.txt, if the test is built with these (see .ci/sim)")

func TestMain(m *testing.M) {
	flag.Parse()
	mutate.Plant(*plant)
	nodetest.CollectRarely()
	m.Run()
}

// oldVoters start the voters of earlier releases. The map is empty unless ".ci/sim upgrades" has
// added their sources.
var oldVoters = map[string]func(voter.Config) (participant, error){}

const previousRelease = "previous"

var abc = []string{"a", "b", "c"}

// A world is a cluster in virtual time. Its members are named a, b, c and so on.
type world struct {
	t       *testing.T
	network *simnet.Network
	members []*member
	judge   *judge
	hosts   atomic.Int32 // the addresses that have been given out
	owners  [256]*member // by the last byte of the address
	rejects atomic.Bool  // a partition refuses connections, and does not only drop packets
	random  *rand.Rand   // for the test's own goroutine
	horizon time.Duration
	offers  bool            // the holders of Lead offer a service with the name of their lease
	strict  bool            // whether end reports the judge's findings
	onStart func(m *member) // called whenever a member has started
}

// A member keeps its settings and its directory when its process restarts.
type member struct {
	world     *world
	name      string
	tags      map[string]string
	cfg       Config
	at        netip.AddrPort
	rate      float64 // of its clocks
	release   string  // of its voter, if the test is built with that
	side      atomic.Int32
	stall     atomic.Int64 // how long the next write takes
	slow      atomic.Int64 // how long every write takes
	suspended atomic.Int64 // how far its wall clock is ahead of its monotonic one
	full      atomic.Bool  // writes fail

	seen    atomic.Pointer[sighting] // the latest value of its watcher, if it has one
	cutFrom atomic.Pointer[member]   // the path to that member is cut in both directions

	node  *selkie.Node
	group *Group
	ctx   context.Context // ends with the process
	exit  context.CancelFunc
	tasks sync.WaitGroup
}

// inWorld runs a test with members that have a directory and a list of voters, and have not started
// yet.
func inWorld(t *testing.T, size int, voters []string, test func(*testing.T, *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, judge: newJudge(), strict: true, horizon: realMachine.horizon, onStart: func(*member) {}}
		w.seed(1)
		dir := t.TempDir()
		for i := range size {
			m := &member{world: w, name: string(rune('a' + i)), rate: 1}
			m.cfg = Config{Dir: filepath.Join(dir, m.name), Voters: voters}
			m.move()
			w.members = append(w.members, m)
		}
		defer w.end()
		test(t, w)
	})
}

// inGroup runs a test with members whose group has begun to grant leases. The first three are its
// voters.
func inGroup(t *testing.T, size int, voters []string, test func(*testing.T, *world)) {
	t.Helper()
	inWorld(t, size, voters, func(t *testing.T, w *world) {
		w.open()
		test(t, w)
	})
}

// seed replaces the network and the random choices of a world whose members have not started yet.
func (w *world) seed(seed uint64) {
	w.random = rand.New(rand.NewPCG(seed, 1))
	w.network = simnet.New(seed, simnet.Conditions{
		Latency: time.Millisecond, Cut: simnet.Cutting(simnet.UDP|simnet.TCP, w.isCut), Reject: w.reject,
	})
}

func (w *world) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.random.Int64N(int64(most-least)))
}

func (w *world) startAll() {
	for _, m := range w.members {
		m.start()
		time.Sleep(w.between(0, 200*time.Millisecond))
	}
}

// open starts all members, founds the group if there is no list of voters, and waits until it
// grants leases.
func (w *world) open() {
	w.t.Helper()
	w.startAll()
	time.Sleep(2 * time.Second)
	if first := w.members[0]; len(first.cfg.Voters) == 0 {
		assert.Must(w.t, first.group.Found(w.t.Context(), false, w.ids(abc...)...))
	}
	time.Sleep(32 * time.Second)
}

func (w *world) end() {
	for _, m := range w.members {
		m.kill()
	}
	time.Sleep(time.Minute) // stalled writes end
	if findings := w.judge.verdict(); w.strict && findings != "" {
		w.t.Error(findings)
	}
}

func (w *world) named(name string) *member {
	return w.members[slices.IndexFunc(w.members, func(m *member) bool { return m.name == name })]
}

func (w *world) ids(names ...string) (ids []selkie.ID) {
	for _, name := range names {
		ids = append(ids, w.named(name).node.Self().ID)
	}
	return ids
}

// leader returns Raft's leader, or nil.
func (w *world) leader() (leader *member) {
	for _, m := range w.members {
		if m.group != nil && m.group.Stats().Leader && (leader == nil || m.group.Stats().Term > leader.group.Stats().Term) {
			leader = m
		}
	}
	return leader
}

// follower returns a voter that does not lead.
func (w *world) follower() *member {
	return w.members[slices.IndexFunc(w.members, func(m *member) bool {
		return m.group != nil && m.group.Stats().Voter && !m.group.Stats().Leader
	})]
}

// voters returns the names of the voters that the leader can reach, or the empty string if there is
// no majority.
func (w *world) voters() string {
	var names []string
	if leader := w.leader(); leader != nil {
		status, err := leader.group.Status(w.t.Context())
		for _, v := range status.Voters {
			if v.Reachable && v.ID != (selkie.ID{}) && err == nil {
				names = append(names, v.Name)
			}
		}
	}
	return strings.Join(names, " ")
}

func (w *world) isCut(from, to netip.AddrPort) bool {
	a, b := w.owner(from), w.owner(to)
	return a.side.Load() != b.side.Load() || a != b && (a.cutFrom.Load() == b || b.cutFrom.Load() == a)
}

// reject refuses the connections across a partition, if the world says so.
func (w *world) reject(from, to netip.AddrPort) error {
	if w.rejects.Load() && w.isCut(from, to) {
		return syscall.ECONNREFUSED
	}
	return nil
}

// lose lets the network lose a share of all packets, in percent.
func (w *world) lose(percent int32) {
	share := float64(percent) / 100
	w.network.Change(func(c *simnet.Conditions) { c.DatagramLoss, c.SegmentLoss = share, share })
}

func (w *world) setLatency(d time.Duration) {
	w.network.Change(func(c *simnet.Conditions) { c.Latency = d })
}

func (w *world) owner(at netip.AddrPort) *member { return w.owners[at.Addr().As4()[3]] }

func (w *world) heal() {
	for _, m := range w.members {
		m.side.Store(0)
		m.cutFrom.Store(nil)
	}
}

// within fails the test unless a condition holds in time.
func (w *world) within(most time.Duration, what string, holds func() bool) {
	w.t.Helper()
	began := time.Now()
	for !holds() {
		if time.Since(began) >= most {
			w.t.Fatalf("not within %v: %s%s", most, what, w.describe())
		}
		time.Sleep(min(most/20, 50*time.Millisecond))
	}
}

func (w *world) describe() string {
	var text strings.Builder
	for _, m := range w.members {
		if m.group != nil {
			fmt.Fprintf(&text, "\n%s: %+v %v", m.name, m.group.report(), m.group.Problems())
		}
	}
	return text.String()
}

// hold makes one member the holder of the lease "job", and then lets all members stand for it, also
// after restarts.
func (w *world) hold(first *member) *tenure {
	w.t.Helper()
	first.contend("job")
	w.within(2*time.Second, "the first holder has begun", func() bool { return w.judge.holder("job") != nil })
	w.onStart = func(m *member) { m.contend("job") }
	for _, m := range w.members {
		if m != first && m.group != nil {
			m.contend("job")
		}
	}
	time.Sleep(w.between(2*time.Second, 3*time.Second))
	return w.judge.holder("job")
}

// keepWriting makes the voters write twice a second, because leases that are only renewed never
// touch a disk.
func (w *world) keepWriting() {
	m := w.named("d")
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		for sleep(ctx, 500*time.Millisecond, nil) {
			_ = group.Release(ctx, "nothing", "nobody")
		}
	})
}

// wantTakeover fails the test unless the lease "job" gets another holder in time.
func (w *world) wantTakeover(most time.Duration, from *tenure) {
	w.t.Helper()
	w.within(most, "the lease has a new holder", func() bool {
		holder := w.judge.holder("job")
		return holder != nil && holder != from
	})
}

func (w *world) wantHolder(t *tenure) {
	w.t.Helper()
	if w.judge.holder("job") != t {
		w.t.Fatalf("%s has lost its lease%s", t.member.name, w.describe())
	}
}

// move gives a member that is not running a new address.
func (m *member) move() {
	host := byte(m.world.hosts.Add(1))
	m.world.network.Change(func(*simnet.Conditions) { m.world.owners[host] = m })
	m.at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 7946)
}

func (m *member) start() {
	m.world.t.Helper()
	assert.Must(m.world.t, m.tryStart())
	m.world.onStart(m)
}

func (m *member) tryStart() (err error) {
	var seeds []string
	for _, other := range m.world.members {
		seeds = append(seeds, other.at.String())
	}
	m.ctx, m.exit = context.WithCancel(context.Background())
	socket := m.world.network.Host(m.at).Listen()
	m.node, err = selkie.Start(m.ctx, selkie.Config{Transport: socket, Name: m.name, Tags: m.tags, Seeds: seeds})
	if err != nil {
		return err
	}
	m.group, err = start(m.node, m.cfg, m.machine())
	if err != nil {
		m.kill()
	}
	return err
}

func (m *member) machine() machine {
	began, ctx := time.Now(), m.ctx
	now := func() time.Time { return began.Add(time.Duration(float64(time.Since(began)) * m.rate)) }
	wall := func() time.Time { return now().Add(time.Duration(m.suspended.Load())) }
	beforeWrite := func() error {
		if d := m.stall.Swap(0) + m.slow.Load(); d > 0 && !sleep(ctx, time.Duration(d), nil) {
			return errors.New("the process was killed")
		}
		if m.full.Load() {
			return syscall.ENOSPC
		}
		return nil
	}
	release := newVoter
	if old, ok := oldVoters[m.release]; ok {
		release = old
	}
	return machine{now: now, wall: wall, disk: store.Disk{BeforeWrite: beforeWrite, NoSync: true}, horizon: m.world.horizon, newVoter: release}
}

// kill ends the process without a word. Its leases count until their deadlines, as if it were
// frozen.
func (m *member) kill() {
	if m.node == nil {
		return
	}
	m.world.judge.freeze(m)
	m.node.Close()
	m.exit()
	m.tasks.Wait()
	if m.group != nil {
		<-m.group.stopped
	}
	m.node, m.group = nil, nil
}

// stop ends the process in the recommended order.
func (m *member) stop() {
	m.world.t.Helper()
	assert.Must(m.world.t, m.group.Close(m.ctx))
	m.node.Leave(m.ctx)
	m.kill()
}

func (m *member) wipe() {
	m.kill()
	assert.Must(m.world.t, os.RemoveAll(m.cfg.Dir))
}

func (m *member) problem(kind selkie.ProblemKind) string {
	for _, p := range m.group.Problems() {
		if p.Kind == kind {
			return p.Text
		}
	}
	return ""
}

func (m *member) wantProblem(kind selkie.ProblemKind, text string) {
	m.world.t.Helper()
	what := fmt.Sprintf("%s has the problem %s with %q", m.name, kind, text)
	m.world.within(25*time.Second, what, func() bool { return strings.Contains(m.problem(kind), text) })
}

func wantText(t *testing.T, err, kind error, text string) {
	t.Helper()
	if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want %v with %q", err, kind, text)
	}
}
