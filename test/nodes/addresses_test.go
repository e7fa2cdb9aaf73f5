package nodes

import (
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestNodeBindsAndAdvertisesByInterfaceOrSubnet(t *testing.T) {
	parttest.SetHosts(t, nil)
	all, _ := net.Interfaces()
	i := slices.IndexFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 })
	if i < 0 {
		t.Skip("there is no loopback interface")
	}
	for _, cfg := range []selkie.Config{{Bind: "127.0.0.1/8:0"}, {Bind: ":0", Advertise: all[i].Name}} {
		n, err := selkie.Start(t.Context(), cfg)
		assert.Must(t, err)
		assert.Equal(t, "address", parttest.AddrOf(n.Self().ID).Addr().String(), "127.0.0.1")
		assert.Must(t, n.Close())
	}
}

func TestJoinLogsABadSeedAndUsesTheOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0))
		var book *assert.LogBook
		n := nodetest.Start(t, network, parttest.Addr(1), func(c *selkie.Config) { book = assert.LogOf(&c.Log, slog.LevelWarn) })
		assert.WantError(t, "only bad seeds", n.Join(t.Context(), "to be decided"), selkie.ErrNoSeed)
		assert.Must(t, n.Join(t.Context(), "to be decided", " DNS+10.0.0.1\r"))
		synctest.Wait()
		book.Want(t, "to be decided")
	})
}
