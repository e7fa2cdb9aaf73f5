package nodes

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestMembersSendPacketsOfDifferentSizes, as during a roll-out. How much one accepts does not
// depend on how much it sends.
func TestMembersSendPacketsOfDifferentSizes(t *testing.T) {
	t.Parallel()
	for name, speak := range map[string]func(*selkie.Config){
		"framed": func(*selkie.Config) {},
		"sealed": keys(selkie.NewKey()),
		"foca":   likeFoca,
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			got := make(chan int, 10)
			large := nodetest.Start(t, network, parttest.Addr(0), speak, func(c *selkie.Config) { c.Protocol.MaxPacket = swim.Config{}.WithDefaults().MaxReceive })
			nodetest.Receive(nodetest.Start(t, network, parttest.Addr(1), speak, nodetest.Seeds(parttest.Addr(0))), func(m selkie.Message) { got <- len(m.Payload) })
			time.Sleep(3 * time.Second)
			for _, size := range []int{5_000, 65_000} {
				if err := large.Broadcast(make([]byte, size)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				select {
				case arrived := <-got:
					if arrived != size {
						t.Errorf("%s: %d bytes arrived of %d", name, arrived, size)
					}
				default:
					t.Errorf("%s: %d bytes did not arrive", name, size)
				}
			}
		})
	}
}
