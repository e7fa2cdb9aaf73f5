package selkie

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/transport/mem"
)

func someID(t testing.TB, n int) ID {
	t.Helper()
	return memberAt(n).ID
}

func TestBroadcastsBeyondTheQueueAreCounted(t *testing.T) {
	receiver := handlerFor(t, 2, WireCompact)
	receiver.waiting.wanted.Store(true)
	for range 5 {
		if _, spread, _ := receiver.Receive(newBroadcast(someID(t, 1), nil), someID(t, 3)); !spread {
			t.Error("a slow owner must not keep others from hearing it")
		}
	}
	if _, got := receiver.waiting.lost(); got != 3 {
		t.Errorf("%d lost, want 3", got)
	}
}

// Large payloads wait for their packets: a hundred take half a minute.
func TestManyBroadcastsAtOnceReachEverybody(t *testing.T) {
	for size, bytes := range map[int]int{2: 60, 3: 60, 6: 1000, 12: 60, 30: 60} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			network.Latency = time.Millisecond
			var got atomic.Int64
			var nodes []*Node
			for i := range size {
				nodes = append(nodes, receive(start(t, network, addr(i), seeds(addr(0))), func(Message) { got.Add(1) }))
			}
			time.Sleep(10 * time.Second)
			const bursts, most = 5, 100
			for burst := range int64(bursts) {
				for range most {
					if err := nodes[0].Broadcast(make([]byte, bytes)); err != nil {
						t.Fatal(err)
					}
				}
				want := (burst + 1) * most * int64(size-1)
				for range 120 {
					if got.Load() < want {
						time.Sleep(time.Second)
					}
				}
				if got.Load() != want {
					t.Errorf("%d members: %d of %d arrived", size, got.Load(), want)
				}
			}
		})
	}
}
