package memberlist

import (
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
