package memberlist

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A world is a network of machines in memory and in virtual time.
type world struct {
	t        *testing.T
	machines sync.Map // by address
}

// inWorld runs a test in a new world. Delegates and writes that sleep have an hour to end after it.
func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) })
		test(t, &world{t: t})
	})
}

// A machine runs a member, and is its transport, log, Delegate and EventDelegate. After Shutdown it
// is silent.
type machine struct {
	*Memberlist
	conf *Config
	link *link

	// An option of start may set these.
	onMessage  func([]byte)
	onEvent    func(NodeEventType, *Node)
	onMerge    func([]byte)
	broadcasts func() [][]byte
	state      func() []byte

	meta             atomic.Int64 // NodeMeta returns its digits
	messages, leaves atomic.Int64 // calls of NotifyMsg and NotifyLeave
	journal          journal
}

// start starts the member "m<n>" at the nth address, with the settings for a LAN.
func (w *world) start(n int, options ...func(*machine)) *machine {
	w.t.Helper()
	l := &link{world: w, addr: &net.UDPAddr{IP: net.IP{127, 0, 0, 1}, Port: 1000 + n}, inbox: newInbox(2048)}
	l.streams = make(chan net.Conn, 2048)
	c := DefaultLANConfig()
	m := &machine{conf: c, link: l}
	c.Name, c.Transport, c.LogOutput, c.Delegate, c.Events, c.EnableCompression = fmt.Sprint("m", n), l, &m.journal, m, m, false
	for _, option := range options {
		option(m)
	}
	w.machines.Store(l.addr.String(), l)
	var err error
	if m.Memberlist, err = Create(c); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { m.Shutdown() })
	return m
}

// join makes m join a seed, and returns m.
func (w *world) join(m, seed *machine) *machine {
	w.t.Helper()
	if err := join(m.Memberlist, seed.Memberlist); err != nil {
		w.t.Fatal(err)
	}
	return m
}

// cluster starts the members 0 to n-1, and lets them settle.
func (w *world) cluster(n int, options ...func(*machine)) []*machine {
	w.t.Helper()
	all := []*machine{w.start(0, options...)}
	for i := 1; i < n; i++ {
		all = append(all, w.join(w.start(i, options...), all[0]))
	}
	time.Sleep(10 * all[0].conf.ProbeInterval)
	return all
}

// overTCP is the option of programs that send their datagrams over TCP or HTTP.
func overTCP(m *machine) {
	m.conf.ProbeInterval, m.conf.ProbeTimeout = 5*time.Second, 2*time.Second
	m.conf.DisableTcpPings, m.conf.UDPBufferSize = true, 10<<20
}

// until returns how long it took for a condition to hold, or the limit.
func until(limit time.Duration, holds func() bool) time.Duration {
	return timed(func() {
		for end := time.Now().Add(limit); !holds() && time.Now().Before(end); {
			time.Sleep(50 * time.Millisecond)
		}
	})
}

// timed returns how long f takes.
func timed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func (m *machine) NodeMeta(int) []byte  { return fmt.Append(nil, m.meta.Load()) }
func (m *machine) NotifyJoin(n *Node)   { m.event(NodeJoin, n) }
func (m *machine) NotifyUpdate(n *Node) { m.event(NodeUpdate, n) }

func (m *machine) NotifyLeave(n *Node) {
	m.leaves.Add(1)
	m.event(NodeLeave, n)
}

func (m *machine) event(kind NodeEventType, n *Node) {
	if m.onEvent != nil {
		m.onEvent(kind, n)
	}
}

func (m *machine) NotifyMsg(b []byte) {
	if m.messages.Add(1); m.onMessage != nil {
		m.onMessage(b)
	}
}

func (m *machine) GetBroadcasts(int, int) [][]byte {
	if m.broadcasts == nil {
		return nil
	}
	return m.broadcasts()
}

func (m *machine) LocalState(bool) []byte {
	if m.state == nil {
		return nil
	}
	return m.state()
}

func (m *machine) MergeRemoteState(b []byte, _ bool) {
	if m.onMerge != nil {
		m.onMerge(b)
	}
}

// A link is the transport of a machine. Its faults may change at any time.
type link struct {
	inbox
	world *world
	addr  *net.UDPAddr

	silent    atomic.Bool  // nothing gets in or out, and nothing is refused
	noUDP     atomic.Bool  // datagrams get neither in nor out
	writeTime atomic.Int64 // see slowWrites
	written   atomic.Int64 // calls of WriteTo that have ended
}

// slowWrites makes each WriteTo take some time. The calls do not wait for each other.
func (l *link) slowWrites(d time.Duration) { l.writeTime.Store(int64(d)) }

func (l *link) reach(addr string) *link {
	found, _ := l.world.machines.Load(addr)
	if to, ok := found.(*link); ok && !l.silent.Load() && !to.silent.Load() {
		return to
	}
	return nil
}

func (l *link) WriteTo(b []byte, addr string) (time.Time, error) {
	time.Sleep(time.Duration(l.writeTime.Load()))
	l.written.Add(1)
	if to := l.reach(addr); to != nil && !l.noUDP.Load() && !to.noUDP.Load() {
		select {
		case to.packets <- &Packet{bytes.Clone(b), l.addr, time.Now()}:
		default:
		}
	}
	return time.Now(), nil
}

func (l *link) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to := l.reach(addr)
	if to == nil {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	ours, theirs := net.Pipe()
	return ours, to.IngestStream(theirs)
}

func (l *link) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return l.addr.IP, l.addr.Port, nil
}

func (l *link) Shutdown() error {
	l.silent.Store(true)
	return nil
}

// A journal is a log that can be read meanwhile.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, string(b))
	return len(b), nil
}

// count returns how many lines contain a text.
func (j *journal) count(text string) (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, line := range j.lines {
		if strings.Contains(line, text) {
			n++
		}
	}
	return n
}

func TestSilentMachineIsFoundDead(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, overTCP)
		all[2].link.silent.Store(true)
		if until(2*time.Minute, func() bool { return all[0].leaves.Load() > 0 }); all[0].NumMembers() != 2 {
			t.Error(all[0].Members())
		}
	})
}
