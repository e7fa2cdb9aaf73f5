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
	inWorld(t, func(t *testing.T, w *world) {
		var wire tap
		m := w.join(w.start(1, wire.attach, func(m *machine) {
			const overhead = mlwire.CompoundOverhead + 1
			m.broadcasts = func() [][]byte {
				return [][]byte{make([]byte, 100), make([]byte, m.conf.broadcastRoom()-100-2*overhead)}
			}
		}), w.start(0))
		time.Sleep(time.Second)
		const checksum = 5 // which the original does not count either
		longest := slices.MaxFunc(wire.take(), func(a, b tapped) int { return len(a.data) - len(b.data) })
		if len(longest.data) != m.conf.UDPBufferSize+checksum {
			t.Error("the longest datagram has", len(longest.data), "bytes")
		}
	})
}
