package selkie

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// Rule 3.11.
func TestJoiningOverStreamsAloneMakesNoSuspect(t *testing.T) {
	late := netip.MustParseAddrPort(addr(50))
	for name, lost := range map[string]func(from, to netip.AddrPort) bool{
		"all datagrams":     func(_, _ netip.AddrPort) bool { return true },
		"to the newcomer":   func(_, to netip.AddrPort) bool { return to == late },
		"from the newcomer": func(from, _ netip.AddrPort) bool { return from == late },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				var cluster []*Node
				for i := range 4 {
					cluster = append(cluster, start(t, network, addr(i), seeds(addr(0))))
				}
				time.Sleep(10 * time.Second)
				network.Change(func(n *mem.Network) { n.Lost = lost })
				n := start(t, network, late.String())
				join(t, n, addr(0))
				time.Sleep(30 * time.Second)
				for _, other := range cluster {
					self := other.Self()
					if m, ok := n.Member(self.ID.Addr().AddrPort()); !ok || m.State != Alive || self.Incarnation != 0 {
						t.Errorf("%v is %v for the newcomer, and has refuted %d times", self.ID, m.State, self.Incarnation)
					}
				}
			})
		})
	}
}

func TestOnlyUnansweredIntroductionsAreRepeated(t *testing.T) {
	unreached := map[ID]bool{ann: true, ben: true}
	i := introducer{isUnreached: func(id ID) bool { return unreached[id] }}
	i.sent(ann, packetOf(swim.MessageGossip, me, ann), 1)
	assert.Equal(t, "due after a gossip", i.due(), never)

	toAnn, toBen := packetOf(swim.MessageAnnounce, me, ann), packetOf(swim.MessageAnnounce, me, ben)
	i.sent(ann, toAnn, 2)
	i.sent(ben, toBen, 3)
	assert.Equal(t, "too early", i.take(1), nil)
	unreached[ann] = false
	assert.Equal(t, "repeated", i.take(3), []waitingIntroduction{{ben, toBen, 3}})
	assert.Equal(t, "due afterwards", i.due(), never)

	for range 2 * maxWaitingIntroductions {
		i.sent(ben, toBen, 4)
	}
	assert.Equal(t, "waiting", len(i.waiting), maxWaitingIntroductions)
	unreached[ann], unreached[ben] = true, false
	i.sent(ann, toAnn, 5)
	assert.Equal(t, "answers make room", i.take(5), []waitingIntroduction{{ann, toAnn, 5}})
}
