package tcp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestSurplusIdleConnectionsEndWithoutBreaking(t *testing.T) {
	long.Only(t)
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		const size = maxKept + 5
		seed := inMemory(t, network, 1, member(ca))
		var all []*end
		for i := range size {
			all = append(all, inMemory(t, network, 2+i, member(ca)))
			all[i].reaches(t, seed, []byte("question"))
			seed.reaches(t, all[i], []byte("answer"))
			time.Sleep(time.Millisecond)
		}
		each := all[0].Status().Conns
		time.Sleep(idleTime - time.Second)
		if got := seed.Status().Conns; got != each*size {
			t.Errorf("%d connections before they are idle, want %d", got, each*size)
		}
		synctest.Sleep(idleTime)
		if s := seed.Status(); s.Conns != each*maxKept || s.Connections.Text != "" || all[0].Status().Conns > 0 {
			t.Errorf("the seed has %+v, and its first caller %+v", s, all[0].Status())
		}
		if len(seed.broken)+len(all[0].broken) > 0 {
			t.Error("a connection was reported as broken")
		}
		all[0].reaches(t, seed, []byte("again"))
	})
}
