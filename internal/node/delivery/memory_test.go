package delivery

import (
	"net/netip"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

func liveHeap() int {
	runtime.GC()
	runtime.GC() // The second collection empties the pools.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// callCarelessly hands calls to a line whose numbers all have gaps between them. The application
// takes each call, and gives the requests a large answer while there is room. No receipt follows.
func callCarelessly(t *testing.T, l *line, kind link.Kind, calls uint64) {
	answer := make([]byte, 8<<10)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range calls {
		outcomeOfCopy(t, l, kind, 2*i, 0)
		m, _ := l.queues.plain.first()
		if m.Request != nil && l.debts.reserve(&l.owedBytes, 1+len(answer)) {
			l.oweAnswer(m.Request, keepAnswer(answerGiven, answer))
		}
	}
}

func TestMemoryIsBoundedWithAThousandCallersThatNeverWait(t *testing.T) {
	const peers, mebibyte = 1000, 1 << 20
	synctest.Test(t, func(t *testing.T) {
		d, _ := idleDeliveries(t)
		before := liveHeap()
		for i := range peers {
			ip := netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)})
			id, err := swim.NewID(netip.AddrPortFrom(ip, 7946), 1)
			assert.Must(t, err)
			d.lineOf(id)
		}
		idle := liveHeap() - before

		for _, l := range d.lines.list() {
			callCarelessly(t, l, link.KindPayload, 2*leastSpans)
			callCarelessly(t, l, link.KindTimed, 100)
		}
		flooded := liveHeap() - before
		assert.Equal(t, "requests without an answer", d.debts.unanswered.Load(), maxOpen)

		time.Sleep(answerTime + 2*sweepTime)
		recovered := liveHeap() - before
		assert.Equal(t, "open requests afterwards", d.debts.unanswered.Load()+d.debts.answers.Load(), 0)

		t.Logf("the heap has %d KiB when idle, %d KiB in the flood, and %d KiB afterwards",
			idle>>10, flooded>>10, recovered>>10)
		if idle > 2*mebibyte || flooded > maxOwedBytes+48*mebibyte || recovered > 32*mebibyte {
			t.Error("that is more than the limits allow")
		}
	})
}
