package selkietest

import (
	"context"
	"net/netip"
	"os"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
)

// A Member is a machine of a cluster, with a disk and one process of the program at a time.
type Member[P any] struct {
	cluster *Cluster[P]
	name    string
	ip      netip.Addr
	dir     string // This is the data directory of the present process, or else of the next.
	zone    string
	process atomic.Pointer[process[P]] // This is the latest process.
}

// Name returns the name in the member's Config.
func (m *Member[P]) Name() string { return m.name }

// Program returns what the start function has returned for the member's latest process, even if
// that has been stopped. It waits while that function runs.
func (m *Member[P]) Program() P { return m.awaitStart().program }

// Node returns the node that [Member.Program] has started.
func (m *Member[P]) Node() *selkie.Node { return m.awaitStart().node }

func (m *Member[P]) current() *process[P] { return m.process.Load() }

func (m *Member[P]) nodeAddr() netip.AddrPort { return netip.AddrPortFrom(m.ip, nodePort) }

func (m *Member[P]) awaitStart() *process[P] {
	for {
		p := m.current()
		select {
		case <-p.started:
			return p
		default:
		}
		select {
		case <-p.started:
		case <-time.After(defaultPatience):
			m.cluster.t.Errorf("selkietest: the start of %s has not returned within %v", m.name, defaultPatience)
			p.cancel()
			<-p.started
		}
	}
}

// newDir returns an empty data directory.
func (c *Cluster[P]) newDir() string {
	dir, err := os.MkdirTemp(c.dirs, "data")
	if err != nil {
		c.t.Fatal("selkietest:", err)
	}
	return dir
}

// Stop ends the member's process cleanly, and waits for that. It calls the program's Shutdown, or
// without one [selkie.Node.Leave]. Their error goes to the timeline, because they may well fail
// during a fault. The test fails if they use up [Cluster.Patience].
func (m *Member[P]) Stop() {
	m.cluster.t.Helper()
	m.wantAlive("stop")
	p := m.awaitStart()
	m.cluster.Logf("%s stops", m.name)
	ctx, cancel := context.WithTimeout(context.Background(), m.cluster.Patience)
	defer cancel()
	p.isStopping.Store(true)
	if err := p.shutDown(ctx); err != nil {
		m.cluster.Logf("%s has not stopped cleanly: %v", m.name, err)
	}
	if ctx.Err() != nil {
		m.cluster.t.Errorf("selkietest: %s has not stopped within %v", m.name, m.cluster.Patience)
	}
	p.cancel()
	p.close()
	p.machine.kill()
}

// Kill ends the member's process as SIGKILL does: it saves and sends nothing more, and its machine
// closes its connections and refuses new ones.
func (m *Member[P]) Kill() {
	m.cluster.t.Helper()
	p := m.wantAlive("kill")
	m.cluster.Logf("%s is killed", m.name)
	synctest.Wait() // No file is being written then.
	m.abandon(p)
	m.keepDisk()
}

// CutPower is like Kill, but the machine falls silent until the next Restart. Unlike a real disk,
// its disk keeps what was written without a flush.
func (m *Member[P]) CutPower() {
	m.cluster.t.Helper()
	p := m.wantAlive("cut the power of")
	m.cluster.Logf("%s loses power", m.name)
	synctest.Wait()
	p.machine.powerOff()
	m.abandon(p)
	m.keepDisk()
}

// abandon takes the network from a process, and leaves it to end.
func (m *Member[P]) abandon(p *process[P]) {
	p.machine.kill()
	p.isKilled.Store(true)
	// Its goroutines must not run before the disk is copied, so the rest waits for the clock.
	m.cluster.workers.Go(func() {
		time.Sleep(time.Nanosecond)
		p.cancel()
		<-p.started
		p.close()
	})
}

// keepDisk copies the data directory for the next process, so that whatever the killed one still
// writes is lost.
func (m *Member[P]) keepDisk() {
	m.cluster.t.Helper()
	copied := m.cluster.newDir()
	if err := os.CopyFS(copied, os.DirFS(m.dir)); err != nil {
		m.cluster.t.Fatalf("selkietest: copying the disk of %s: %v", m.name, err)
	}
	m.dir = copied
}

// Freeze stops the member's node and all its network traffic for some time, as SIGSTOP or a
// suspended virtual machine would. It returns at once.
//
// Go cannot stop goroutines, so those of your program run on until they need the node or the
// network.
func (m *Member[P]) Freeze(d time.Duration) {
	m.cluster.t.Helper()
	m.wantAlive("freeze")
	p := m.awaitStart()
	m.cluster.Logf("%s freezes for %v", m.name, d)
	if d <= p.frozenFor() {
		return
	}
	p.thaws.Store(new(time.Now().Add(d)))
	p.machine.freeze(d)
	m.cluster.workers.Go(p.holdLoop)
	synctest.Wait()
}

// Restart starts a new process with the member's disk, and does not wait until it has joined. If a
// process is running, it is stopped cleanly first.
func (m *Member[P]) Restart() {
	m.cluster.t.Helper()
	if m.current().isAlive() {
		m.Stop()
	}
	m.cluster.Logf("%s starts", m.name)
	time.Sleep(restartTime)
	m.boot()
	synctest.Wait()
}

// restartTime passes before each restart, because a node takes its generation from the clock.
const restartTime = 10 * time.Millisecond

// Wipe empties the disk of a member that is not running.
func (m *Member[P]) Wipe() {
	m.cluster.t.Helper()
	if m.current().isAlive() {
		m.cluster.t.Fatalf("selkietest: cannot wipe %s, which is running", m.name)
	}
	m.cluster.Logf("%s loses its disk", m.name)
	m.dir = m.cluster.newDir()
}

// SetZone moves the member to a zone. That sets its tag zone, now and after restarts, and decides
// which latency of [Cluster.SetLatency] its paths have.
func (m *Member[P]) SetZone(zone string) {
	m.cluster.t.Helper()
	m.cluster.Logf("%s is in the zone %s", m.name, zone)
	m.zone = zone
	if !m.current().isAlive() {
		return
	}
	m.current().machine.setZone(zone)
	if err := m.Node().SetTag(zoneTag, zone); err != nil {
		m.cluster.t.Fatalf("selkietest: setting the zone of %s: %v", m.name, err)
	}
}

func (m *Member[P]) wantAlive(verb string) *process[P] {
	m.cluster.t.Helper()
	p := m.current()
	if !p.isAlive() {
		m.cluster.t.Fatalf("selkietest: cannot %s %s, which is not running", verb, m.name)
	}
	return p
}
