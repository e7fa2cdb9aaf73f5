package readiness_test

import (
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/readiness"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestJoiningThroughAReadySeedReadsOneList(t *testing.T) {
	nodetest.OnLAN(t, 10, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		n := nodetest.Start(t, network, parttest.Addr(10), nodetest.Seeds(parttest.Addr(0)))
		asked := 0
		nodetest.Part[*loop.Loop](n).DoIfOpen(func() { nodetest.Part[*readiness.Tracker](n).SetAskForList(func(selkie.ID, bool) { asked++ }) })
		nodetest.WantInformed(t, n, nodes)
		assert.Equal(t, "further questions for a list", asked, 0)
	}, nodetest.WithPadding(10))
}
