package outages

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// The cut comes so early that the member has not talked to all others yet.
func TestMemberThatIsBackFromACutAgreesWithTheOthers(t *testing.T) {
	t.Parallel()
	layout{size: 44, hasNoServices: true, isYoung: true}.eachSeed(t, func(s *site) {
		cut, others := s.drawServers(1)
		returned := s.nodes[cut[0]]
		s.cut(everything, cut, others)
		time.Sleep(150 * time.Second)
		s.cut(0, nil, nil)
		nodetest.Settle(s.t, s.nodes, func(n *selkie.Node) bool {
			m, _ := n.Member(returned.Self().Addr())
			return m.State.Active()
		})
		time.Sleep(10 * time.Second)
		missing := slices.DeleteFunc(slices.Collect(returned.Members()), func(m selkie.Member) bool { return m.State.Active() })
		for _, m := range missing {
			s.t.Errorf("it still has %v as %v: %v", m.Addr(), m.State, m.Cause)
		}
	})
}
