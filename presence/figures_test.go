package presence

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/mem"
)

// These tests give the figures of docs/sizing.md. Packets are encrypted, and bytes include the
// headers of IP, UDP and TCP.
var encrypted = nodetest.WithKeys(parttest.KeyA)

var fullFigures = flag.Bool("full", false, "measure the figures of docs/sizing.md, which takes several minutes")

// skipUnlessFigures skips a test that takes about a minute.
func skipUnlessFigures(t *testing.T) {
	if !*fullFigures {
		t.Skip("pass -full to measure this figure")
	}
}

func TestFigureLatencyAmongTen(t *testing.T) {
	long.Only(t)
	inWorld(t, 10, func(t *testing.T, w *world) {
		assert.AtMost(t, "the median at 20 changes a second", measureLatency(t, w, 20), 20*time.Millisecond)
	}, encrypted)
	inWorld(t, 10, func(t *testing.T, w *world) {
		assert.AtMost(t, "the median at 200 changes a second", measureLatency(t, w, 200), 20*time.Millisecond)
	}, encrypted)
}

// measureLatency makes some changes a second at random times, and returns the median time until all
// members have one.
func measureLatency(t *testing.T, w *world, rate float64) time.Duration {
	var mu sync.Mutex
	seen := make(map[string][]time.Time)
	for _, m := range w.members {
		go func() {
			for batch := range m.Watch(t.Context()) {
				mu.Lock()
				for _, e := range batch {
					seen[e.Key] = append(seen[e.Key], time.Now())
				}
				mu.Unlock()
			}
		}()
	}
	random, written := rand.New(rand.NewPCG(1, 1)), make(map[string]time.Time)
	for number := range 400 {
		written[user(number)] = time.Now()
		pick(random, w.members...).logIn(t, number, number+1)
		time.Sleep(time.Duration(random.ExpFloat64() * float64(time.Second) / rate))
	}
	w.within(2*time.Second, w.checkTables)
	var times []time.Duration
	for key, at := range written {
		times = append(times, seen[key][len(w.members)-1].Sub(at))
	}
	slices.Sort(times)
	t.Log("the slowest change took", times[len(times)-1])
	return times[len(times)/2]
}

func TestFigureIdleTrafficAndLatencyAmong200(t *testing.T) {
	skipUnlessFigures(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, encrypted)
		var nodes []*selkie.Node
		for i := range 200 {
			node, _ := w.startNode(i)
			nodes = append(nodes, node)
			time.Sleep(37 * time.Millisecond)
		}
		idleRate := func() int {
			time.Sleep(time.Minute)
			before := w.network.Sent()
			time.Sleep(time.Minute)
			return w.network.Sent().Since(before).Bytes() / 60 / len(nodes)
		}
		without := idleRate()
		for i, node := range nodes {
			w.members = append(w.members, w.open(node, nil))
			w.members[i].set(t, fmt.Sprint("member-", i), device)
			time.Sleep(37 * time.Millisecond)
		}
		assert.AtMost(t, "the bytes a second that presence adds for each idle member", idleRate()-without, 100)
		assert.AtMost(t, "the median at 20 changes a second", measureLatency(t, w, 20), 20*time.Millisecond)
	})
}

// The week is compressed: each member makes a week's changes at once, which is all that time does
// to a table.
func TestFigureTrafficOfTenBusyMembers(t *testing.T) {
	skipUnlessFigures(t)
	inWorld(t, 10, func(t *testing.T, w *world) {
		const users, week = 1000, 2 * 7 * 24 * 3600 // two logins and two logouts a second
		for _, m := range w.members {
			m.logIn(t, 0, users)
		}
		oldest := 0
		busyRate := func() int {
			w.within(repairBound, w.checkTables)
			time.Sleep(time.Minute)
			before := w.network.Sent()
			for range 2 * 60 {
				for _, m := range w.members {
					m.delete(user(oldest))
					time.Sleep(25 * time.Millisecond)
				}
				for _, m := range w.members {
					m.logIn(t, oldest+users, oldest+users+1)
					time.Sleep(25 * time.Millisecond)
				}
				oldest++
			}
			w.within(longestPause+moment, w.checkTables)
			return w.network.Sent().Since(before).Bytes() / 60 / len(w.members)
		}
		assert.AtMost(t, "the bytes a second that each member sends", busyRate(), 20_000)
		for _, m := range w.members {
			m.mu.Lock()
			for number := oldest; number < oldest+week; number++ {
				m.write(&record{key: user(number)})
				m.write(&record{key: user(number + users), value: []byte(device)})
			}
			m.mu.Unlock()
			clear(m.own)
			m.logIn(t, oldest+week, oldest+week+users)
		}
		oldest += week
		assert.AtMost(t, "the same after a week", busyRate(), 20_000)
		assert.AtMost(t, "the lines of a journal", len(w.members[0].journal.lines), 4*users)
	}, encrypted)
}

func TestFigureJoinOfAHundredMembers(t *testing.T) {
	skipUnlessFigures(t)
	inWorld(t, 100, func(t *testing.T, w *world) {
		// The members get their entries without broadcasts, because a hundred copies of everything
		// would only cost time. The reader has its entries before the next comparison can start a
		// fetch.
		for i, m := range w.members {
			m.socket.Host().Limit(simnet.Resources{Rate: 1_000_000 * simnet.Kilobit})
			m.mu.Lock()
			for number := 1000 * i; number < 1000*(i+1); number++ {
				next := &record{key: user(number), value: []byte(device)}
				m.journal.add(next, m.view.put(m.Table.own, next), len(m.Table.own.entries))
			}
			m.mu.Unlock()
		}
		began, before := time.Now(), w.network.Sent()
		reader := w.start(100)
		assert.Must(t, reader.WaitReady(t.Context()))
		assert.AtMost(t, "the time from the start of the node", time.Since(began), 3*time.Second)
		assert.Equal(t, "the entries", reader.Stats().Entries, 100_000)
		assert.Equal(t, "the copies", reader.Stats().Copies, 100)
		sent := w.network.Sent().Since(before).Bytes()
		assert.AtMost(t, "all traffic of the cluster, in per cent of the keys and values", sent/(1000*(16+len(device))), 150)
	}, encrypted)
}

// BenchmarkHeap reports the bytes of the heap for each entry beyond its key and value, at its
// writer and at a reader.
func BenchmarkHeap(b *testing.B) {
	for _, entries := range []int{30_000, 100_000} {
		for _, turnovers := range []int{0, 5} {
			b.Run(fmt.Sprintf("entries=%d/turnovers=%d", entries, turnovers), func(b *testing.B) {
				for b.Loop() {
					network := mem.NewNetwork()
					writer := openInMemory(b, network, 0)
					for number := range entries * (1 + turnovers) {
						writer.Delete(user(number - entries))
						assert.Must(b, writer.Set(user(number), []byte(device)))
					}
					reader := openInMemory(b, network, 1)
					assert.Must(b, reader.WaitReady(b.Context()))
					assert.Equal(b, "the entries", reader.Stats().Entries, entries)
					writer.node.Close()
					reader.node.Close()
					b.ReportMetric(float64(heapOf(writer)/entries-16-len(device)), "B/own-entry")
					b.ReportMetric(float64(heapOf(reader)/entries-16-len(device)), "B/other-entry")
				}
			})
		}
	}
}

// heapOf empties a table, and returns how many bytes that frees.
func heapOf(t *Table) int {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // The second collection empties the pools.
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	before := heap()
	t.own.entries, t.journal.lines = nil, nil
	for _, r := range t.replicas {
		r.entries = nil
	}
	return before - heap()
}

func openInMemory(b *testing.B, network *mem.Network, i int) *Table {
	conn, err := network.Listen(addrOf(i))
	assert.Must(b, err)
	node, err := selkie.Start(b.Context(), selkie.Config{Transport: conn, Seeds: []string{parttest.Addr(0)}})
	assert.Must(b, err)
	table, err := Open(node, "online")
	assert.Must(b, err)
	assert.Must(b, node.WaitReady(b.Context()))
	return table
}
