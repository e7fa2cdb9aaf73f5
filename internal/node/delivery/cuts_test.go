package delivery_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/tcp"
)

func TestFirstCallsCrossAKnownCut(t *testing.T) {
	cuts := map[string]func(from, to int) bool{"one bridge": oneBridge, "outwards": outwards, "inwards": inwards}
	for name, isCut := range cuts {
		for _, l := range []load{{}, {areMessages: true}, {size: 20_000}, {answer: 20_000}} {
			t.Run(fmt.Sprintf("%s/%+v", name, l), func(t *testing.T) {
				t.Parallel()
				inWorld(t, 5, func(w *world) {
					w.cut(both, isCut)
					time.Sleep(20 * time.Second)
					l.rate, l.lasts, l.timeout = 50, 2*time.Second, 2*time.Second
					r := w.runWhole(l)
					w.t.Logf("the median is %v, and the longest time %v", r.percentile(50), r.percentile(100))
					assert.AtMost(w.t, "the median", r.percentile(50), 10*time.Millisecond)
				})
			})
		}
	}
}

func TestCallsArriveOnceWhileACutFlaps(t *testing.T) {
	for _, name := range []string{"udp", "tcp"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var configure []func(*selkie.Config)
			if name == "tcp" {
				configure = append(configure, nodetest.OverTCP(t, tcp.Config{}))
			}
			inWorld(t, 4, func(w *world) {
				go func() {
					for _, lasts := range []time.Duration{3000, 100, 400, 700, 1500} {
						time.Sleep(time.Second)
						w.cut(both, between)
						time.Sleep(lasts * time.Millisecond)
						w.cut(both, nowhere)
					}
				}()
				w.runWhole(load{rate: 400, handler: 20 * time.Millisecond, lasts: 11 * time.Second, timeout: 5 * time.Second})
			}, configure...)
		})
	}
}

func TestCallsLeaveTheDetourWhenTheCutEnds(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		calls := load{rate: 100, lasts: 3 * time.Second, timeout: 2 * time.Second}
		w.cut(both, between)
		w.runWhole(calls)
		w.cut(both, nowhere)
		w.runWhole(calls)
		assert.AtMost(w.t, "packets of the third member", w.runWhole(calls).ofOthers.Packets, 30)
	})
}

func TestCallsFindAnotherRelayWhenTheirsFails(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, func(w *world) {
		calls := load{rate: 100, lasts: 3 * time.Second, timeout: 5 * time.Second}
		for _, useless := range []int{0, 3, 0} {
			w.cut(both, func(from, to int) bool { return between(from, to) || from+to == useless+2 && from*to == 2*useless })
			w.runWhole(calls)
		}
	})
}

func TestLargeCallsTakeADetourIfOnlyTCPIsCut(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.cut(simnet.TCP, between)
		w.runWhole(load{rate: 20, size: 20_000, answer: 20_000, lasts: 5 * time.Second, timeout: 5 * time.Second})
		w.runWhole(load{rate: 20, answer: 20_000, lasts: time.Second, timeout: time.Second})
	})
}

func TestBlockedUDPDoesNotLimitTheRate(t *testing.T) {
	for name, isFull := range map[string]bool{"with a pipe": false, "without room for a pipe": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, 3, func(w *world) {
				if isFull {
					w.service(2).RefusePipes()
				}
				w.cut(simnet.UDP, everywhere)
				time.Sleep(20 * time.Second)
				r := w.runWhole(load{rate: 1000, lasts: 2 * time.Second, timeout: 2 * time.Second})
				w.t.Logf("the median is %v, and the longest time %v", r.percentile(50), r.percentile(100))
				assert.AtMost(w.t, "the median", r.percentile(50), 5*time.Millisecond)
				assert.AtMost(w.t, "packets of the third member", r.ofOthers.Packets, 200)
				assert.Equal(w.t, "there is a pipe", w.service(1).DialledPipes() > 0, !isFull)
			})
		})
	}
}

func TestDeadOrOverloadedMemberCausesNoFlood(t *testing.T) {
	for name, fault := range map[string]func(*simnet.Host){
		"dead":       (*simnet.Host).PowerOff,
		"overloaded": func(h *simnet.Host) { h.Limit(simnet.Resources{Handling: 1500 * time.Microsecond}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, 6, func(w *world) {
				fault(w.host(2))
				r := w.run(load{rate: 1000, lasts: 3 * time.Second, timeout: time.Second})
				assert.AtMost(w.t, "packets of other members", r.ofOthers.Packets, r.calls/4)
				assert.AtMost(w.t, "packets of the caller", r.ofCaller.Packets, 2*r.calls)
			})
		})
	}
}

func TestCallsInBothDirectionsLeaveTheDetour(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		nodetest.Receive(w.nodes[1], nodetest.Echo)
		var back sync.WaitGroup
		back.Go(func() {
			for end := time.Now().Add(6 * time.Second); time.Now().Before(end); {
				assert.Equal(w.t, "a call back", nodetest.AskWithin(2*time.Second, w.nodes[2], w.nodes[1], nil), nil)
			}
		})
		calls := load{rate: 250, lasts: 2 * time.Second, timeout: 2 * time.Second}
		w.cut(both, between)
		w.runWhole(calls)
		w.cut(both, nowhere)
		w.runWhole(calls)
		assert.AtMost(w.t, "packets of the third member", w.runWhole(calls).ofOthers.Packets, 30)
		back.Wait()
	})
}

func TestCallsLeaveTheirOpenStreamsIfOnlyTCPIsCut(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		time.AfterFunc(time.Second, func() { w.cut(simnet.TCP, between) })
		w.runWhole(load{
			rate: 200, size: 40_000, handler: 40 * time.Millisecond,
			lasts: 2 * time.Second, timeout: 8 * time.Second,
		})
	})
}

// A burst leaves idle streams, so that the calls after the cut need not dial.
func TestIdleStreamsDoNotDelayTheDetourOfManyCalls(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.runWhole(load{
			rate: 1000, size: 20_000, handler: 40 * time.Millisecond,
			lasts: time.Second / 5, timeout: time.Second,
		})
		time.AfterFunc(time.Second, func() { w.cut(simnet.TCP, between) })
		w.runWhole(load{
			rate: 200, size: 20_000, handler: 400 * time.Millisecond,
			lasts: 2 * time.Second, timeout: 6 * time.Second,
		})
	})
}

// No comparison can pass, as on a full link, so the call waits until its stream times out.
func TestCallsLeaveTheirOpenStreamsIfTCPIsCutEverywhere(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.runWhole(load{rate: 20, size: 20_000, lasts: time.Second, timeout: time.Second})
		w.cut(simnet.TCP, everywhere)
		w.runWhole(load{rate: 1, size: 20_000, lasts: time.Second, timeout: 30 * time.Second})
	})
}

// When a member resumes, its replies race with the probes over streams and through others.
func TestPausedMemberMovesNoCallsToOtherWays(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, func(w *world) {
		w.service(2).RefusePipes()
		time.AfterFunc(time.Second/2, func() { // The streams resume a moment before the datagrams.
			w.host(2).Pause(400 * time.Millisecond)
			nodetest.Stall(w.nodes[2], 420*time.Millisecond)
		})
		r := w.runWhole(load{rate: 1000, lasts: 2 * time.Second, timeout: 5 * time.Second})
		assert.AtMost(w.t, "dials of the caller", r.ofCaller.Dials, 10)
		assert.AtMost(w.t, "bytes of other members", r.ofOthers.Bytes(), 15_000)
	})
}

func TestFullQueueCausesFewRepeats(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.service(2).RefusePipes()
		const calls, work = 4000, 5 * time.Millisecond
		nodetest.Receive(w.nodes[2], func(selkie.Message) { time.Sleep(work) })
		before, began := w.host(1).Sent(), time.Now()
		var sending sync.WaitGroup
		for range calls {
			sending.Go(func() {
				assert.Equal(w.t, "Send", w.nodes[1].Send(w.t.Context(), w.nodes[2].Self().ID, nil), nil)
			})
		}
		sending.Wait()
		assert.AtMost(w.t, "the time", time.Since(began), calls*work)
		assert.AtMost(w.t, "packets", w.host(1).Sent().Since(before).Packets, 8*calls)
		time.Sleep(calls * work) // The receiver empties its queue.
	})
}

// Without UDP, a stream is given up only when it is stuck, which takes three seconds.
func TestLargeCallsOverTCPCrossACut(t *testing.T) {
	t.Parallel()
	for _, l := range []load{{size: 50_000}, {answer: 50_000}} {
		inWorld(t, 4, func(w *world) {
			time.AfterFunc(time.Second, func() { w.cut(both, between) })
			l.rate, l.lasts, l.timeout = 20, 3*time.Second, 4*time.Second
			w.runWhole(l)
		}, nodetest.OverTCP(t, tcp.Config{}))
	}
}

// The cuts begin at each step of the first stream, and so also between its connection and its
// greeting.
func TestLargeCallOverTCPCrossesACutWhileItsStreamOpens(t *testing.T) {
	for delay := time.Millisecond / 2; delay < 8*time.Millisecond; delay += time.Millisecond {
		t.Run(delay.String(), func(t *testing.T) {
			t.Parallel()
			inWorld(t, 4, func(w *world) {
				time.AfterFunc(delay, func() { w.cut(both, between) })
				w.runWhole(load{rate: 1, size: 50_000, lasts: time.Second, timeout: 4 * time.Second})
			}, nodetest.OverTCP(t, tcp.Config{}))
		})
	}
}

// The first relay that is asked answers only after the full search has begun.
func TestNeighboursCrossACutThroughADistantRelay(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		w.host(0).Limit(simnet.Resources{Latency: 50 * time.Millisecond})
		time.Sleep(30 * time.Second)
		calls := load{rate: 50, lasts: time.Second, timeout: 2 * time.Second}
		w.runWhole(calls)
		w.cut(both, between)
		assert.AtMost(w.t, "the longest time", w.runWhole(calls).percentile(100), time.Second)
	})
}

// The relay that is asked first is the distant one in about half of the runs. Its answer comes
// before or after that of the full search, depending on its latency.
func TestCallsCrossACutThroughTheNearestRelay(t *testing.T) {
	t.Parallel()
	for _, latency := range []time.Duration{20 * time.Millisecond, 50 * time.Millisecond, 70 * time.Millisecond} {
		for run := range 6 {
			inWorld(t, 4, func(w *world) {
				w.host(3).Limit(simnet.Resources{Latency: latency})
				time.Sleep(30*time.Second + time.Duration(run)*137*time.Millisecond)
				calls := load{rate: 50, lasts: time.Second, timeout: 5 * time.Second}
				w.runWhole(calls)
				w.cut(both, between)
				w.runWhole(calls)
				name := "the median time beside a relay with the latency " + latency.String()
				assert.AtMost(w.t, name, w.runWhole(calls).percentile(50), latency)
			})
		}
	}
}

// The full search ends after the calls have moved. A change of the relay would gain nothing here,
// and can stall large calls for seconds.
func TestLargeCallsStayOnTheirDistantRelay(t *testing.T) {
	t.Parallel()
	for run := range 10 {
		inWorld(t, 5, func(w *world) {
			for _, relay := range []int{0, 3, 4} {
				w.host(relay).Limit(simnet.Resources{Latency: 50 * time.Millisecond})
			}
			time.Sleep(30*time.Second + time.Duration(run)*137*time.Millisecond)
			w.runWhole(load{rate: 50, lasts: time.Second, timeout: 3 * time.Second})
			time.Sleep(2 * time.Second)
			relays := w.service(1).CountRelays()
			w.cut(both, between)
			w.runWhole(load{rate: 4, size: 50_000, lasts: 4 * time.Second, timeout: 10 * time.Second})
			assert.Equal(w.t, "relays that carried calls", relays(), 1)
		})
	}
}

// The requests bring the path back from its detour, and the write is the first to meet the new cut.
func TestWriteCrossesACutThatReturns(t *testing.T) {
	t.Parallel()
	for size, limit := range map[int]time.Duration{10: 200 * time.Millisecond, 20_000: 600 * time.Millisecond} {
		inWorld(t, 3, func(w *world) {
			calls := load{rate: 10, lasts: 2 * time.Second, timeout: 2 * time.Second}
			for round := range 3 {
				w.cut(both, between)
				w.runWhole(calls)
				w.cut(both, nowhere)
				w.runWhole(calls)
				w.cut(both, between)
				key := fmt.Sprint(round)
				assert.Must(w.t, w.nodes[1].Map("m").Set(key, make([]byte, size)))
				time.Sleep(limit)
				_, hasArrived := w.nodes[2].Map("m").Get(key)
				assert.Equal(w.t, fmt.Sprintf("a write of %d bytes has arrived", size), hasArrived, true)
			}
		})
	}
}
