package nodes

import (
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/insight"
)

func TestAnObservingAgentOwnsNoKeysBesideAProgramThatUsesThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		var all []*selkie.Node
		for i, name := range []string{"observer", "server", "weighted", "program"} {
			all = append(all, nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { c.Name = name }))
		}
		observer, server, weighted, program := all[0], all[1], all[2], all[3]
		for _, agent := range all[:3] {
			insight.Of(agent).LeaveKeysToPrograms()
		}
		assert.Must(t, server.Offer(nodetest.Web))
		assert.Must(t, weighted.SetTag("weight", "1"))
		want := func(when string, names ...string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			for _, n := range all {
				var got []string
				for _, m := range insight.Of(n).Owners("key", math.MaxInt).([]selkie.Member) {
					got = append(got, m.Name())
				}
				slices.Sort(got)
				assert.Equal(t, "the owners "+when, got, names)
			}
		}
		want("while no program asks for them", "observer", "program", "server", "weighted")

		program.Owners("key", 1)
		assert.Must(t, program.SetTags(map[string]string{"role": "cache"}))
		want("once one has", "program", "server", "weighted")

		assert.Must(t, observer.Offer(nodetest.Web))
		assert.Must(t, server.Withdraw(nodetest.Web.Name))
		want("after the service has moved", "observer", "program", "weighted")

		assert.Must(t, program.SetTag("weight", "0"))
		want("beside a program that is only a client", "observer", "server", "weighted")

		assert.Must(t, program.SetTag("weight", "2"))
		want("beside one with a weight", "observer", "program", "weighted")

		assert.Must(t, program.Leave(t.Context()))
		all = all[:3]
		want("after it has left", "observer", "server", "weighted")
	})
}
