package nodes

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

// These tests print figures of shared data. Their times are virtual, so they do not
// depend on the machine.

var fullFigures = flag.Bool("full", false, "run the tests of figures for a minute, and with all trials")

// scaled returns the length of a test.
func scaled(short, full int) int {
	if *fullFigures {
		return full
	}
	return short
}

func hasEntries(count int) func(*selkie.Node) bool {
	return func(n *selkie.Node) bool { return n.Stats().MapEntries == count }
}

func fill(t testing.TB, m *selkie.Map, count, size int) {
	t.Helper()
	for i := range count {
		assert.Must(t, m.Set(strconv.Itoa(i), make([]byte, size)))
	}
}

func TestFigureOfOneValue(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 30, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		for i, size := range []int{1, 2000, 64 << 10} {
			assert.Must(t, nodes[i+1].Map("m").Set(strconv.Itoa(size), make([]byte, size)))
			assert.AtMost(t, fmt.Sprint(size, " bytes"), timeUntil(nodes, 0, hasEntries(i+1)), time.Second/2)
		}
	})
}

func TestFigureOfABurst(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 20, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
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

// load lets each node send payloads at a rate, and checks that each arrives soon at so many
// receivers.
func (d *delays) load(t *testing.T, nodes []*selkie.Node, rate, size, receivers int, send func(n *selkie.Node, number int, payload []byte) error) {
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
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 10, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		var d delays
		for _, n := range nodes {
			go func() {
				for e := range n.Map("m").Watch(t.Context()) {
					d.note(e.Value)
				}
			}()
		}
		d.load(t, nodes, 200, 100, 10, func(n *selkie.Node, number int, value []byte) error {
			return n.Map("m").Set(strconv.Itoa(number), value)
		})
	})
}

func TestFigureOfSteadyBroadcasts(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, rate := range []int{20, 200} {
		nodetest.OnLAN(t, 10, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
			var d delays
			for _, n := range nodes {
				nodetest.Receive(n, func(m selkie.Message) { d.note(m.Payload) })
			}
			d.load(t, nodes, rate, 200, 9, func(n *selkie.Node, _ int, payload []byte) error { return n.Broadcast(payload) })
		})
	}
}

func TestFigureOfChangedTags(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 100, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return rand.IntN(10) == 0 } })
		var times []time.Duration
		for _, writer := range nodes[:scaled(3, 30)] {
			assert.Must(t, writer.SetTag("role", "changed"))
			times = append(times, timeUntil(nodes, 0, func(n *selkie.Node) bool {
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
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Int64
		dir := t.TempDir()
		n := nodetest.StartOn(t, testhook.Hooks{Write: func(size int) (int, error) { written.Add(int64(size)); return size, nil }}, mem.NewNetwork(), 0, keeping(dir))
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
