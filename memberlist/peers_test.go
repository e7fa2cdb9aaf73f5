package memberlist

import (
	"sync/atomic"
	"testing"
	"time"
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
				for _, m := range all[1:] {
					if got := m.messages.Load(); got != round {
						t.Fatalf("%s has %d of %d broadcasts to %d members", m.conf.Name, got, round*int64(others), others)
					}
				}
			}
		})
	}
}
