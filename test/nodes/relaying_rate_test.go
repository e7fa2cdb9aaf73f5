package nodes

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestRelaysCarryTenThousandBroadcastsASecondOfOneSender(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 42, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		const count = 10_000
		got, refused := countMessages(nodes[1], nodes[21], nodes[41]), 0
		for range count / 50 {
			for range 50 {
				if nodes[0].Broadcast([]byte{1}) != nil {
					refused++
				}
			}
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(time.Second)
		assert.Equal(t, "refused broadcasts", refused, 0)
		assert.Equal(t, "received broadcasts", int(got.Load()), 3*(count-refused))
	})
}
