package nodes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
)

func TestRestartIsReportedAfterTheClockWasCorrected(t *testing.T) {
	t.Parallel()
	for name, dir := range map[string]string{"with a data directory": t.TempDir(), "without one": ""} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := nodetest.NewSimulatedLAN()
				observer := nodetest.Start(t, network, parttest.Addr(1))
				boot := func(skew time.Duration) *selkie.Node {
					cfg := selkie.Config{Name: "b", DataDir: dir, Seeds: []string{parttest.Addr(1)}, Transport: network.Host(hostAt(0)).Listen()}
					n, err := nodetest.StartWith(t, testhook.Hooks{Now: func() time.Time { return time.Now().Add(skew) }}, cfg)
					assert.Must(t, err)
					readyWithin(t, 2*time.Second, n)
					time.Sleep(20 * time.Second)
					return n
				}
				n := boot(time.Hour)
				for _, pause := range []time.Duration{0, 1100 * time.Millisecond} { // A process remembers its nodes for a second.
					seen := nodetest.Record(t, observer)
					network.Host(hostAt(0)).PowerOff()
					assert.Must(t, n.Close())
					time.Sleep(pause)
					n = boot(0)
					if kinds := seen.Kinds(parttest.Addr(0)); strings.Count(kinds, "restarted") != 1 {
						t.Errorf("the events about the new process are %q", kinds)
					}
				}
			})
		})
	}
}
