package memberlist

import (
	"testing"

	"github.com/selkie-go/selkie/swim"
)

// A relay that is asked for a nack pings three times, dials, and accuses.
func TestRelayedNoticeAsksForNoNack(t *testing.T) {
	r := newRig(t)
	r.handleAlive(member("b", 1))
	r.handleAlive(member("c", 1))
	relay := r.peers.byName["b"]
	for nackAfter, want := range map[uint32]bool{0: false, 400: true} {
		h := header{Message: swim.MessagePingReq, Dst: relay.id, About: r.peers.byName["c"].id, NackAfter: nackAfter}
		if got := r.codec.message(&swim.Packet[identity]{Header: h}, relay).WantsNack; got != want {
			t.Errorf("with a nack after %d ms, WantsNack is %v", nackAfter, got)
		}
	}
}
