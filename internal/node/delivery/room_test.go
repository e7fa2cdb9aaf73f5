package delivery_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// Small probes get through such a path, so only the calls themselves can show what it drops.
func TestCallsCrossAPathThatDropsLargeDatagrams(t *testing.T) {
	for name, l := range map[string]load{
		"large questions": {rate: 50, size: 1150, lasts: 10 * time.Second, timeout: 3 * time.Second},
		"large answers":   {rate: 100, answer: 1200, lasts: 10 * time.Second, timeout: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.network.Change(func(c *simnet.Conditions) {
					c.Latency = rackLatency
					c.LargestDatagram = 1200
				})
				w.runWhole(l)
			})
		})
	}
}

// Calls that wait for room are accepted in any order, so each leaves a gap in the numbers that the
// receiver remembers. Its idle lines must not keep the memory that these gaps need.
func TestBurstReachesASlowReceiverWithManyIdleLines(t *testing.T) {
	inWorld(t, 64, func(w *world) {
		w.network.Change(func(c *simnet.Conditions) { c.Latency = rackLatency })
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		for range w.nodes[2].Topic("query").RequestAll(ctx, nil, w.nodes[2].Members()) {
		}
		jobs := burst{calls: 6000, areMessages: true, work: time.Millisecond, timeout: time.Minute}
		w.wantNoErrors("jobs", w.runBurst(jobs))
	})
}

// The documentation of Topic promises that a component which does not keep up delays no other.
func TestBacklogOnOneTopicDelaysNoOther(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.network.Change(func(c *simnet.Conditions) { c.Latency = rackLatency })
		slow := burst{calls: 4000, areMessages: true, work: time.Second / 20, timeout: 5 * time.Second}
		fast := burst{calls: 2000, work: 100 * time.Microsecond, timeout: 2 * time.Second}
		var backlog sync.WaitGroup
		defer backlog.Wait()
		backlog.Go(func() { w.runBurst(slow) })
		time.Sleep(2 * time.Second)
		w.wantNoErrors("fast requests", w.runBurst(fast))
	})
}

// Member 3 is killed while 100 MB of answers are prepared for it, which is more than there is room
// for. It is declared down within a second.
func TestKilledCallerHoldsUpNoAnswers(t *testing.T) {
	var sockets []*simnet.Socket
	keepSocket := func(c *selkie.Config) { sockets = append(sockets, c.Transport.(*simnet.Socket)) }
	inWorld(t, 4, func(w *world) {
		w.network.Change(func(c *simnet.Conditions) { c.Latency = rackLatency })
		w.answerLater(500_000, time.Second/2)
		w.askWithoutWaiting(3, 200)
		time.Sleep(time.Second / 10)
		sockets[3].Kill()
		assert.Must(w.t, w.nodes[3].Close())

		var loads sync.WaitGroup
		for name, l := range map[string]load{
			"requests for small answers": {rate: 10, answer: 100},
			"requests for large answers": {rate: 5, answer: 500_000},
		} {
			l.lasts = 5 * time.Second
			l.timeout = 4 * time.Second
			loads.Go(func() { w.wantNoErrors(name, w.run(l).errors) })
		}
		loads.Wait()
	}, keepSocket)
}

// An answer is kept until its receipt arrives (rule Q4), but a former member sends none.
func TestAnswersToAFormerMemberTakeNoRoom(t *testing.T) {
	for name, leaves := range map[string]bool{"closed": false, "left": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 4, func(w *world) {
				w.answerLater(largestAnswer, 5*time.Second)
				w.askWithoutWaiting(3, 100)
				time.Sleep(time.Second)
				if leaves {
					assert.Must(w.t, w.nodes[3].Leave(w.t.Context()))
				}
				assert.Must(w.t, w.nodes[3].Close())
				time.Sleep(4100 * time.Millisecond)
				w.runWhole(load{rate: 1, answer: largestAnswer - 8, lasts: time.Second, timeout: time.Second})
			})
		})
	}
}

// These calls fit into no datagram, so none of their replies is ever missing. If their receipts
// took datagrams, the answers would fill the room of the receiver.
func TestBlockedUDPDoesNotLimitLargeCalls(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.network.Change(func(c *simnet.Conditions) { c.Latency = rackLatency })
		w.cut(simnet.UDP, between)
		time.Sleep(10 * time.Second)
		w.runWhole(load{
			rate: 100, size: 2000, answer: 200_000, lasts: 6 * time.Second, timeout: 2 * time.Second,
		})
	})
}

// The caller is never busy enough for a pipe, and no datagram gets through anywhere.
func TestLargeRequestsInTurnDoNotStallWithoutUDP(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.answerLater(largestAnswer, 0)
		w.cut(simnet.UDP, everywhere)
		time.Sleep(10 * time.Second)
		for i := range 80 {
			err := nodetest.AskWithin(time.Second, w.nodes[1], w.nodes[2], make([]byte, 4<<10))
			if err != nil {
				w.t.Fatalf("request %d fails: %v", i+1, err)
			}
			time.Sleep(4 * time.Millisecond)
		}
	})
}

const (
	// rackLatency is the time from one machine to another behind the same switch.
	rackLatency = 250 * time.Microsecond
	// largestAnswer is the default of Config.MaxMessage.
	largestAnswer = 1 << 20
)

// answerLater makes member 2 answer each request without a topic after a delay.
func (w *world) answerLater(size int, delay time.Duration) {
	answer := make([]byte, size)
	nodetest.Receive(w.nodes[2], func(m selkie.Message) {
		time.AfterFunc(delay, func() { _ = m.Respond(answer) })
	})
}

// askWithoutWaiting begins some requests to member 2, which end when their caller is closed.
func (w *world) askWithoutWaiting(from, count int) {
	for range count {
		go nodetest.AskWithin(time.Minute, w.nodes[from], w.nodes[2], nil)
	}
}

// A burst is a number of calls from member 1 to member 2 that begin at once, on a topic of their
// own. The receiver handles one at a time.
type burst struct {
	calls         int
	areMessages   bool
	work, timeout time.Duration
}

// runBurst makes the calls of a burst, and returns their errors. It fails the test if a call
// arrives twice.
func (w *world) runBurst(b burst) []error {
	var receiver sync.WaitGroup
	defer receiver.Wait()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	topic := fmt.Sprint("burst", w.loads.Add(1))
	arrivals := make([]atomic.Int32, b.calls)
	messages := w.nodes[2].Topic(topic).Receive(ctx)
	receiver.Go(func() {
		for m := range messages {
			if arrivals[binary.BigEndian.Uint64(m.Payload)].Add(1) > 1 {
				w.t.Errorf("the call %x arrives twice", m.Payload)
			}
			time.Sleep(b.work)
			_ = m.Respond(m.Payload)
		}
	})
	each := load{areMessages: b.areMessages, timeout: b.timeout}
	errs := make([]error, b.calls)
	var calls sync.WaitGroup
	for i := range b.calls {
		number := binary.BigEndian.AppendUint64(nil, uint64(i))
		calls.Go(func() { errs[i] = w.call(ctx, topic, each, number) })
	}
	calls.Wait()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

func (w *world) wantNoErrors(calls string, errs []error) {
	w.t.Helper()
	if len(errs) > 0 {
		w.t.Errorf("%d %s fail: %v", len(errs), calls, errs[0])
	}
}
