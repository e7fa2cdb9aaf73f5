package mapstore_test

import (
	"net/netip"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/mapstore"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestEmptyMapsStayOnlyWhileTheyAreUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var nodes [2]*selkie.Node
		for i := range nodes {
			conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(i)))
			assert.Must(t, err)
			nodes[i], err = nodetest.StartWith(t, testhook.Hooks{}, selkie.Config{Transport: conn, Seeds: []string{parttest.Addr(0)}})
			assert.Must(t, err)
			assert.Must(t, nodes[i].WaitReady(t.Context()))
		}
		a, b := nodes[0], nodes[1]
		held := a.Map("held")
		assert.Must(t, a.Map("written").Set("k", []byte("v")))
		for i := range 3000 {
			if a.Map(strconv.Itoa(i)); i%500 == 0 {
				runtime.GC()
			}
		}
		open := nodetest.Part[*mapstore.Store](a).OpenMaps()
		assert.AtMost(t, "open maps", len(open), 1500)
		assert.Equal(t, "the written one is kept", open["written"], true)
		assert.Equal(t, "the held one is returned again", a.Map("held") == held, true)
		assert.Must(t, b.Map("held").Set("k", []byte("v")))
		assert.Must(t, b.Map("0").Set("k", []byte("v")))
		time.Sleep(time.Second)
		for name, m := range map[string]*selkie.Map{"held": held, "0": a.Map("0")} {
			_, ok := m.Get("k")
			assert.Equal(t, "the entry of "+name+" has arrived", ok, true)
		}
	})
}
