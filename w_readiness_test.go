package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/readiness"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestJoiningThroughAReadySeedReadsOneList(t *testing.T) {
	onLAN(t, 10, func(t *testing.T, network *mem.Network, nodes []*Node) {
		n := start(t, network, parttest.Addr(10), seeds(parttest.Addr(0)))
		asked := 0
		part[*loop.Loop](n).DoIfOpen(func() { part[*readiness.Tracker](n).SetAskForList(func(ID, bool) { asked++ }) })
		wantInformed(t, n, nodes)
		assert.Equal(t, "further questions for a list", asked, 0)
	}, withPadding(10))
}
