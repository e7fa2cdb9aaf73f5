package mixed

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	theirs "github.com/hashicorp/memberlist"
	ours "github.com/selkie-go/selkie/memberlist"
)

type kind string

const (
	selkie   kind = "selkie"
	original kind = "original"
)

// A cluster has members of both kinds in one MockNetwork, with faults.
type cluster struct {
	t       *testing.T
	network ours.MockNetwork
	members []*member
	key     []byte

	mu     sync.Mutex
	loss   float64
	isCut  func(from, to int) bool
	killed map[int]bool
}

// A member is a process with its transport, its delegates, and the events that they
// got.
type member struct {
	api
	ours.Transport
	cluster *cluster
	index   int
	keys    interface {
		AddKey([]byte) error
		UseKey([]byte) error
		RemoveKey([]byte) error
	}
	sendAll func([]byte) // to each member over a stream
	queue   ours.TransmitLimitedQueue

	mu          sync.Mutex
	meta, state []byte
	blocked     chan struct{}
	seen        map[string]int
}

type api interface {
	Join([]string) (int, error)
	Leave(time.Duration) error
	UpdateNode(time.Duration) error
	NumMembers() int
	Shutdown() error
}

func run(t *testing.T, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, killed: map[int]bool{}}
		defer func() {
			for i := range c.members {
				c.kill(i)
			}
			time.Sleep(5 * time.Minute)
		}()
		test(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func locked(mu *sync.Mutex, f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

func addr(i int) string { return fmt.Sprint("127.0.0.1:", i+1) }

// grow adds members of some kinds in turn. Each joins through the one before it.
func (c *cluster) grow(n int, kinds ...kind) {
	for range n {
		i := len(c.members)
		c.members = append(c.members, &member{Transport: c.network.NewTransport(fmt.Sprint(i))})
		c.start(i, kinds[i%len(kinds)], max(i-1, 0))
		time.Sleep(rand.N(100 * time.Millisecond))
	}
	c.awaitAll()
	time.Sleep(10 * time.Second)
}

// start starts a process at the place of a member.
func (c *cluster) start(i int, k kind, seed int) {
	m := &member{Transport: c.members[i].Transport, cluster: c, index: i, seen: map[string]int{}}
	m.queue.RetransmitMult, m.queue.NumNodes = 60, func() int { return 1 } // so that gossip misses nobody
	c.members[i] = m
	locked(&c.mu, func() { delete(c.killed, i) })
	if k == selkie {
		m.startOurs()
	} else {
		m.startTheirs()
	}
	_, err := m.Join([]string{addr(seed)})
	c.must(err)
}

func (m *member) startOurs() {
	cfg := ours.DefaultLANConfig()
	cfg.Name, cfg.LogOutput, cfg.Label, cfg.SecretKey, cfg.Delegate = fmt.Sprint(m.index), io.Discard, "blue", m.cluster.key, m
	cfg.Events = events[*ours.Node]{m, func(n *ours.Node) []byte { return n.Meta }}
	cfg.Transport = newTransport(m, func(p *ours.Packet) *ours.Packet { return p })
	list, err := ours.Create(cfg)
	m.cluster.must(err)
	m.api, m.keys, m.sendAll = list, cfg.Keyring, sendAll(m, list.Members, list.SendReliable)
}

func (m *member) startTheirs() {
	cfg := theirs.DefaultLANConfig()
	cfg.Name, cfg.LogOutput, cfg.Label, cfg.SecretKey, cfg.Delegate = fmt.Sprint(m.index), io.Discard, "blue", m.cluster.key, m
	cfg.Events = events[*theirs.Node]{m, func(n *theirs.Node) []byte { return n.Meta }}
	cfg.Transport = newTransport(m, func(p *ours.Packet) *theirs.Packet { return (*theirs.Packet)(p) })
	list, err := theirs.Create(cfg)
	m.cluster.must(err)
	m.api, m.keys, m.sendAll = list, cfg.Keyring, sendAll(m, list.Members, list.SendReliable)
}

func sendAll[N any](m *member, members func() []N, send func(N, []byte) error) func([]byte) {
	return func(message []byte) {
		for _, to := range members() {
			m.cluster.must(send(to, message))
		}
	}
}

func (c *cluster) kill(i int) {
	locked(&c.mu, func() { c.killed[i] = true })
	c.members[i].api.Shutdown()
	synctest.Wait()
}

func (c *cluster) cut(isCut func(from, to int) bool) { locked(&c.mu, func() { c.isCut = isCut }) }

const never = 5 * time.Minute

// until returns the time until a condition holds for all running members, or never.
func (c *cluster) until(holds func(*member) bool) time.Duration {
	began := time.Now()
	for time.Since(began) < never && slices.ContainsFunc(c.members, func(m *member) bool { return !c.killed[m.index] && !holds(m) }) {
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(began)
}

func (c *cluster) await(what string, holds func(*member) bool) time.Duration {
	c.t.Helper()
	took := c.until(holds)
	if took >= never {
		c.t.Fatal("never:", what)
	}
	return took
}

func (c *cluster) knowsAll(m *member) bool { return m.NumMembers() == len(c.members)-len(c.killed) }

func (c *cluster) awaitAll() time.Duration {
	c.t.Helper()
	return c.await("all know the members that run", c.knowsAll)
}

func (c *cluster) awaitSeen(what string) {
	c.t.Helper()
	c.await(what, func(m *member) bool { return m.saw(what) > 0 })
}

// leaves returns the number of NotifyLeave calls at all members.
func (c *cluster) leaves() (n int) {
	for _, m := range c.members {
		n += m.saw("leave")
	}
	return n
}

func (m *member) note(what string)        { locked(&m.mu, func() { m.seen[what]++ }) }
func (m *member) saw(what string) (n int) { locked(&m.mu, func() { n = m.seen[what] }); return n }

func (m *member) NodeMeta(int) (b []byte)           { locked(&m.mu, func() { b = m.meta }); return b }
func (m *member) LocalState(bool) (b []byte)        { locked(&m.mu, func() { b = m.state }); return b }
func (m *member) MergeRemoteState(b []byte, _ bool) { m.note(fmt.Sprint("state ", len(b))) }
func (m *member) NotifyMsg(b []byte)                { m.note(string(b)) }

func (m *member) GetBroadcasts(overhead, limit int) [][]byte {
	var blocked chan struct{}
	if locked(&m.mu, func() { blocked = m.blocked }); blocked != nil {
		<-blocked
	}
	return m.queue.GetBroadcasts(overhead, limit)
}

type text string

func (text) Invalidates(ours.Broadcast) bool { return false }
func (s text) Message() []byte               { return []byte(s) }
func (text) Finished()                       {}

func (m *member) broadcast(s string) {
	m.note(s)
	m.queue.QueueBroadcast(text(s))
}

type events[N any] struct {
	*member
	metaOf func(N) []byte
}

func (e events[N]) NotifyJoin(N)     {}
func (e events[N]) NotifyLeave(N)    { e.note("leave") }
func (e events[N]) NotifyUpdate(n N) { e.note("meta " + string(e.metaOf(n))) }

// A transport lends the MockTransport of a member to one process, with packets of its kind.
type transport[P any] struct {
	*member
	packets chan P
	closed  chan struct{}
}

func newTransport[P any](m *member, convert func(*ours.Packet) P) *transport[P] {
	t := &transport[P]{m, make(chan P, 1024), make(chan struct{})}
	go func() {
		for {
			select {
			case <-t.closed:
				return
			case p := <-m.PacketCh():
				if len(t.packets) < cap(t.packets) {
					t.packets <- convert(p)
				}
			}
		}
	}()
	return t
}

func (t *transport[P]) PacketCh() <-chan P { return t.packets }
func (t *transport[P]) Shutdown() error    { close(t.closed); return nil }

// fault returns what happens to some packets in a row.
func (t *transport[P]) fault(addr string, packets float64) error {
	c, to := t.cluster, int(netip.MustParseAddrPort(addr).Port())-1
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.isCut != nil && c.isCut(t.index, to), rand.Float64() >= math.Pow(1-c.loss, packets):
		return os.ErrDeadlineExceeded
	case c.killed[to]:
		return syscall.ECONNREFUSED
	}
	return nil
}

func (t *transport[P]) WriteTo(b []byte, addr string) (time.Time, error) {
	if b = bytes.Clone(b); t.fault(addr, 1) == nil {
		time.AfterFunc(time.Millisecond, func() { t.Transport.WriteTo(b, addr) })
	}
	return time.Now(), nil
}

func (t *transport[P]) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	err := t.fault(addr, 2)
	if err == nil {
		return t.Transport.DialTimeout(addr, timeout)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		time.Sleep(timeout)
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// pass lets virtual time pass.
func (*cluster) pass(d time.Duration) { time.Sleep(d) }
