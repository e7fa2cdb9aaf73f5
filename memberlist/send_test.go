package memberlist

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

func TestBroadcastsThatAreSentOnceGoToEachMemberInTurn(t *testing.T) {
	for _, others := range []int{2, 3, 4} {
		inWorld(t, func(t *testing.T, w *world) {
			var isDue atomic.Bool
			all := w.cluster(1+others, func(m *machine) {
				if m.conf.Name == "m0" {
					m.broadcasts = func() [][]byte {
						if !isDue.Swap(false) {
							return nil
						}
						return [][]byte{[]byte("once")}
					}
				}
			})
			for round := int64(1); round <= 10; round++ {
				for range others {
					isDue.Store(true)
					time.Sleep(time.Second) // with empty rounds
				}
				synctest.Wait()
				for _, m := range all[1:] {
					if got := m.messages.Load(); got != round {
						t.Fatalf("%s has %d of %d broadcasts to %d members", m.conf.Name, got, round*int64(others), others)
					}
				}
			}
		})
	}
}

// On a slow transport a second datagram for the rest would halve the rate of broadcasts.
func TestBroadcastsOfOneCallFitInOneDatagram(t *testing.T) {
	const checksum = 5 // which the original does not count either
	if longest := longestDatagram(t, 1400); longest != 1400+checksum {
		t.Error("the longest datagram has", longest, "bytes")
	}
}

func TestBroadcastsAreSplitAtTheLimitOfUDP(t *testing.T) {
	if longest := longestDatagram(t, 65535); longest > maxUDP || longest < maxUDP-200 {
		t.Error("the longest datagram has", longest, "bytes")
	}
}

// longestDatagram returns its size for a delegate that fills all room with two broadcasts.
func longestDatagram(t *testing.T, bufferSize int) (size int) {
	t.Helper()
	inWorld(t, func(_ *testing.T, w *world) {
		var wire tap
		w.join(w.start(1, wire.attach, func(m *machine) {
			const overhead = mlwire.CompoundOverhead + 1
			m.conf.UDPBufferSize, m.broadcasts = bufferSize, func() [][]byte {
				return [][]byte{make([]byte, 100), make([]byte, m.conf.broadcastRoom()-100-2*overhead)}
			}
		}), w.start(0))
		time.Sleep(time.Second)
		size = len(slices.MaxFunc(wire.take(), func(a, b tapped) int { return len(a.data) - len(b.data) }).data)
	})
	return size
}

func TestLeaveSendsTheBroadcastsThatWait(t *testing.T) {
	// On a slow transport an original returns before its last write, too.
	for writeTime, want := range map[time.Duration]int64{0: 4, 300 * time.Millisecond: 3} {
		inWorld(t, func(t *testing.T, w *world) {
			var left atomic.Int64 // transmissions
			all := w.cluster(4, overTCP)
			leaver := w.join(w.start(4, overTCP, func(m *machine) {
				m.broadcasts = func() [][]byte {
					if left.Add(-1) < 0 {
						return nil
					}
					return [][]byte{[]byte("bye")}
				}
			}), all[0])
			leaver.link.slowWrites(writeTime)
			time.Sleep(time.Minute)
			left.Store(4)
			if err := errors.Join(leaver.Leave(2*time.Second), leaver.Shutdown()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			var got int64
			for _, m := range all {
				got += m.messages.Load()
			}
			if got < want {
				t.Errorf("%d of 4 have arrived, with writes of %v", got, writeTime)
			}
		})
	}
}

func TestLeaveEndsThoughBroadcastsDoNot(t *testing.T) {
	for _, fetchTime := range []time.Duration{0, time.Minute} {
		for timeout, atMost := range map[time.Duration]time.Duration{0: 3 * time.Second, time.Second: time.Second} {
			inWorld(t, func(t *testing.T, w *world) {
				all := w.cluster(3, func(m *machine) {
					m.broadcasts = func() [][]byte { time.Sleep(fetchTime); return [][]byte{{1}} }
				})
				var err error
				if took := timed(func() { err = all[0].Leave(timeout) }); err != nil || took > atMost {
					t.Errorf("Leave(%v) took %v if GetBroadcasts takes %v: %v", timeout, took, fetchTime, err)
				}
			})
		}
	}
}

func TestLeaveFromGetBroadcastsDoesNotRecurse(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var leaver atomic.Pointer[machine]
		var calls atomic.Int64
		leaver.Store(w.join(w.start(1, func(m *machine) {
			m.broadcasts = func() [][]byte {
				if m := leaver.Load(); m != nil {
					calls.Add(1)
					_ = m.Leave(0)
				}
				return nil
			}
		}), w.start(0)))
		if until(time.Minute, func() bool { return calls.Load() > 0 }); calls.Load() > 2 {
			t.Error(calls.Load(), "calls")
		}
	})
}
