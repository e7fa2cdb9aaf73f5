package selkie

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/replication"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/transport/mem"
)

// These tests print the figures of docs/performance.md. Their times are virtual, so they do not depend on the machine.

var fullFigures = flag.Bool("full", false, "run the tests of figures for a minute, and with all trials")

// scaled returns the length of a test.
func scaled(short, full int) int {
	if *fullFigures {
		return full
	}
	return short
}

// distant is a transport on which each write to a stream takes a millisecond, as a datagram does.
type distant struct{ StreamTransport }

type distantConn struct{ net.Conn }

func (d distant) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := d.StreamTransport.Dial(ctx, to)
	return distantConn{conn}, err
}

func (d distant) Accept() (net.Conn, error) {
	conn, err := d.StreamTransport.Accept()
	return distantConn{conn}, err
}

func (c distantConn) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.Conn.Write(b)
}

// onLAN runs a test with a cluster whose paths take a millisecond.
func onLAN(t *testing.T, size int, test func(*testing.T, *mem.Network, []*Node), configure ...func(*Config)) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		all := append([]func(*Config){seeds(parttest.Addr(0)), func(c *Config) { c.Transport = distant{c.Transport.(StreamTransport)} }}, configure...)
		nodes := make([]*Node, size)
		for i := range nodes {
			nodes[i] = start(t, network, parttest.Addr(i), all...)
			time.Sleep(37 * time.Millisecond)
		}
		settle(nodes, func(n *Node) bool { return count(n, Alive) == size })
		time.Sleep(10 * time.Second)
		test(t, network, nodes)
	})
}

func hasEntries(count int) func(*Node) bool {
	return func(n *Node) bool { return n.Stats().MapEntries == count }
}

func fill(t testing.TB, m *Map, count, size int) {
	t.Helper()
	for i := range count {
		assert.Must(t, m.Set(strconv.Itoa(i), make([]byte, size)))
	}
}

func TestFigureOfOneValue(t *testing.T) {
	onLAN(t, 30, func(t *testing.T, _ *mem.Network, nodes []*Node) {
		for i, size := range []int{1, 2000, 64 << 10} {
			assert.Must(t, nodes[i+1].Map("m").Set(strconv.Itoa(size), make([]byte, size)))
			assert.AtMost(t, fmt.Sprint(size, " bytes"), timeUntil(nodes, 0, hasEntries(i+1)), time.Second/2)
		}
	})
}

func TestFigureOfABurst(t *testing.T) {
	onLAN(t, 20, func(t *testing.T, _ *mem.Network, nodes []*Node) {
		fill(t, nodes[1].Map("m"), 1000, 1000)
		assert.AtMost(t, "1,000 writes", timeUntil(nodes, 0, hasEntries(1000)), time.Second)
	})
}

// delays collects the ages of payloads that begin with their time.
type delays struct {
	mu  sync.Mutex
	all []time.Duration
}

func (d *delays) note(payload []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(payload)))))
}

// load lets each node send payloads at a rate, and checks that each arrives soon at so many receivers.
func (d *delays) load(t *testing.T, nodes []*Node, rate, size, receivers int, send func(n *Node, number int, payload []byte) error) {
	sent := 0
	for range rate * scaled(2, 60) {
		for _, n := range nodes {
			payload := make([]byte, size)
			binary.BigEndian.PutUint64(payload, uint64(time.Now().UnixNano()))
			assert.Must(t, send(n, sent, payload))
			sent++
		}
		time.Sleep(time.Second / time.Duration(rate))
	}
	time.Sleep(2 * time.Second)
	d.mu.Lock()
	defer d.mu.Unlock()
	assert.Equal(t, "deliveries", len(d.all), sent*receivers)
	slices.Sort(d.all)
	assert.AtMost(t, fmt.Sprintf("p99 at %d a second", rate), d.all[len(d.all)*99/100], time.Second)
	for _, n := range nodes {
		assert.Equal(t, "failed probes", n.Stats().Protocol.ProbesFailed, 0)
		assert.Equal(t, "problems", n.Problems(), nil)
	}
}

func TestFigureOfSteadyWrites(t *testing.T) {
	onLAN(t, 10, func(t *testing.T, _ *mem.Network, nodes []*Node) {
		var d delays
		for _, n := range nodes {
			go func() {
				for e := range n.Map("m").Watch(t.Context()) {
					d.note(e.Value)
				}
			}()
		}
		d.load(t, nodes, 200, 100, 10, func(n *Node, number int, value []byte) error { return n.Map("m").Set(strconv.Itoa(number), value) })
	})
}

func TestFigureOfSteadyBroadcasts(t *testing.T) {
	for _, rate := range []int{20, 200} {
		onLAN(t, 10, func(t *testing.T, _ *mem.Network, nodes []*Node) {
			var d delays
			for _, n := range nodes {
				receive(n, func(m Message) { d.note(m.Payload) })
			}
			d.load(t, nodes, rate, 200, 9, func(n *Node, _ int, payload []byte) error { return n.Broadcast(payload) })
		})
	}
}

func TestFigureOfChangedTags(t *testing.T) {
	onLAN(t, 100, func(t *testing.T, network *mem.Network, nodes []*Node) {
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return rand.IntN(10) == 0 } })
		var times []time.Duration
		for _, writer := range nodes[:scaled(3, 30)] {
			assert.Must(t, writer.SetTag("role", "changed"))
			times = append(times, timeUntil(nodes, 0, func(n *Node) bool {
				m, _ := n.Member(writer.Self().Addr())
				role, _ := m.Tag("role")
				return role == "changed"
			}))
			time.Sleep(2 * time.Second)
		}
		assert.AtMost(t, "the worst trial", slices.Max(times), 2*time.Second)
	}, named("member"))
}

func TestFigureOfBytesWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Int64
		dir := t.TempDir()
		n := startOn(t, testhook.Machine{Write: func(size int) (int, error) { written.Add(int64(size)); return size, nil }}, mem.NewNetwork(), 0, keeping(dir))
		fill(t, n.Map("m"), 1000, 1000)
		time.Sleep(time.Minute)
		before, err := os.Stat(filepath.Join(dir, mapsFileOnDisk))
		assert.Must(t, err)
		time.Sleep(2 * time.Hour)
		after, err := os.Stat(filepath.Join(dir, mapsFileOnDisk))
		assert.Must(t, err)
		assert.Equal(t, "the file of an idle node is untouched", os.SameFile(before, after) && before.Size() == after.Size(), true)
		written.Store(0)
		changes := scaled(20, 30_000) // enough for a compaction
		for i := range changes {
			set(t, n.Map("m"), "0", strconv.Itoa(i))
			time.Sleep(time.Second)
		}
		assert.AtMost(t, "bytes for a change", int(written.Load())/changes, 4000)
	})
}

// BenchmarkEntries measures a member that copies the maps of another one.
func BenchmarkEntries(b *testing.B) {
	for _, size := range []int{10_000, 100_000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			network := mem.NewNetwork()
			first := startOn(b, testhook.Machine{}, network, 0)
			began := time.Now()
			part[*replication.Maps](first).With(func(s *replica.Store) { // Set would wait for its rate
				for i := range size {
					_, err := s.Write(began.Add(time.Duration(i)*time.Millisecond), "m", strconv.Itoa(i), make([]byte, 40))
					assert.Must(b, err)
				}
			})
			writing, before := time.Since(began), heapInUse()
			var n *Node
			for b.Loop() {
				if n != nil {
					assert.Must(b, n.Close())
				}
				n = startOn(b, testhook.Machine{}, network, 1, seeds(parttest.Addr(0)))
				for !part[*replication.Maps](n).IsComplete() {
					time.Sleep(time.Millisecond)
				}
				assert.Equal(b, "entries", n.Stats().MapEntries, size)
				if before > 0 {
					b.StopTimer()
					defer b.ReportMetric(float64(heapInUse()-before)/float64(size), "heap-B/entry")
					before = 0
					b.StartTimer()
				}
			}
			b.ReportMetric(float64(writing)/float64(size), "ns/write")
		})
	}
}

func heapInUse() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
