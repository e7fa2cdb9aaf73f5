package nodes

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestStreamsAreTriedOnlyForUnansweredProbes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, _ := nodetest.Pair(t, network)
		assert.Equal(t, "probes over streams", a.Stats().StreamProbes, 0)
		cut(network, a.Self().Addr())
		time.Sleep(3 * time.Second)
		m, _ := a.Member(netip.MustParseAddrPort(parttest.Addr(1)))
		if m.Cause == nil || !m.Cause.Probe.Stream {
			t.Errorf("%v has the cause %#v", m, m.Cause)
		}
	})
}
