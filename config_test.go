package selkie

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestMembersSendPacketsOfDifferentSizes, as during a roll-out. How much one accepts does not
// depend on how much it sends.
func TestMembersSendPacketsOfDifferentSizes(t *testing.T) {
	for name, speak := range map[string]func(*Config){
		"framed": func(*Config) {},
		"sealed": keys(NewKey()),
		"foca":   likeFoca,
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			got := make(chan int, 10)
			large := start(t, network, parttest.Addr(0), speak, func(c *Config) { c.Protocol.MaxPacket = swim.Config{}.WithDefaults().MaxReceive })
			receive(start(t, network, parttest.Addr(1), speak, seeds(parttest.Addr(0))), func(m Message) { got <- len(m.Payload) })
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
