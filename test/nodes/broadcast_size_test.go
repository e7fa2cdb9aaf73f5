package nodes

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// The sizes are those of docs/reference/limits.md.
func TestLargestBroadcastArrivesAndALargerOneIsRefused(t *testing.T) {
	t.Parallel()
	plain := func(*selkie.Config) {}
	withKey := nodetest.WithKeys(selkie.NewKey())
	ipv4 := [2]string{"10.0.0.1:7946", "10.0.0.2:7946"}
	ipv6 := [2]string{"[fd00::1]:7946", "[fd00::2]:7946"}
	for name, c := range map[string]struct {
		at        [2]string
		configure func(*selkie.Config)
		want      int
	}{
		"IPv4":           {ipv4, plain, 1229},
		"IPv4 with keys": {ipv4, withKey, 1180},
		"IPv6":           {ipv6, plain, 1217},
		"IPv6 with keys": {ipv6, withKey, 1168},
		"foca":           {ipv4, func(c *selkie.Config) { c.Wire = selkie.WireFoca }, 1271},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				a := nodetest.Start(t, network, c.at[0], c.configure)
				b := nodetest.Start(t, network, c.at[1], c.configure, nodetest.Seeds(c.at[0]))
				sizes := make(chan int, 1)
				nodetest.Receive(b, func(m selkie.Message) { sizes <- len(m.Payload) })
				time.Sleep(3 * time.Second)

				assert.Equal(t, "the limit", a.MaxBroadcastSize(), c.want)
				assert.Must(t, a.Broadcast(make([]byte, c.want)))
				assert.Equal(t, "the size that arrives", <-sizes, c.want)
				err := a.Broadcast(make([]byte, c.want+1))
				assert.Equal(t, "a larger one is refused", errors.Is(err, selkie.ErrTooBig), true)
			})
		})
	}
}
