package leases

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// A fakeKernel refuses all test connections. It says nothing about sockets until listen is called.
type fakeKernel struct{ table atomic.Pointer[ports.Table] }

// These are the arguments of listen.
const (
	nowhere    = ""
	everywhere = "0.0.0.0"
	onLoopback = "127.0.0.1"
)

// listen sets the address at which the server of db listens.
func (k *fakeKernel) listen(ip string) {
	table := make(ports.Table)
	if ip != nowhere {
		table[primary.Addr.Port()] = []ports.Socket{{IP: netip.MustParseAddr(ip)}}
	}
	k.table.Store(&table)
}

func (k *fakeKernel) Sockets(map[uint16]bool) (ports.Table, error) {
	if table := k.table.Load(); table != nil {
		return *table, nil
	}
	return nil, errors.ErrUnsupported
}

func (*fakeKernel) Connect(context.Context, netip.AddrPort) ports.Answer { return ports.Refused }

func (*fakeKernel) Send(context.Context, netip.AddrPort) ports.Answer { return ports.Refused }

func (*fakeKernel) MayLeadToLoopback(netip.Addr) bool { return false }

// startServers gives both machines the same settings, and lets the first hold the lease beside the
// second. Only the server of the first is certain to listen.
func startServers(t *testing.T, a, b *checkedMachine, standbyAt, service, check, options string) {
	a.kernel.listen(everywhere)
	b.kernel.listen(standbyAt)
	a.Offer(t, service, check, options)
	b.Offer(t, service, check, options)
	a.hold()
	contend(t, b.leaseRig, primary)
	time.Sleep(3 * time.Second)
}

func TestUnreachableHolderGivesWayToAStandbyThatListens(t *testing.T) {
	const (
		db, check = "db=5432", "db=exec=true"
		stopped   = "db has been unreachable for 1m0s (no longer listens)"
	)
	for name, c := range map[string]struct{ service, check, options, holderAt, standbyAt, failure string }{
		"only the lease names it":  {"", "", "", nowhere, everywhere, stopped},
		"a configured instance":    {db, "", "", nowhere, everywhere, stopped},
		"a replica":                {"ro." + db, "", "", nowhere, everywhere, stopped},
		"a check that passes":      {db, check, "", onLoopback, everywhere, "db has been unreachable for 1m0s (listens only on loopback)"},
		"the option failover":      {db, check, "db.failover=1m2s", onLoopback, everywhere, "db has been unreachable for 1m2s (listens only on loopback)"},
		"failover=off":             {db, check, "db.failover=off", onLoopback, everywhere, ""},
		"a job starts the server":  {db, check, "db.standby=true", onLoopback, nowhere, ""},
		"a standby without server": {"", "", "", nowhere, nowhere, ""},
		"a fault of all machines":  {"", "", "", onLoopback, onLoopback, ""},
		"the same with the option": {db, check, "db.failover=10s", onLoopback, onLoopback, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c.service != "" {
				long.Only(t)
			}
			withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
				startServers(t, a, b, c.standbyAt, c.service, c.check, c.options)
				a.kernel.listen(c.holderAt)
				a.wantAfter(55*time.Second, false, "")
				assert.Equal(t, "the endpoints", b.endpoints(), "")
				a.wantAfter(20*time.Second, c.failure != "", c.failure)
			})
		})
	}
}

func TestOutagesOfAPortDoNotAddUp(t *testing.T) {
	long.Only(t)
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		startServers(t, a, b, everywhere, "", "", "")
		for range 2 {
			a.kernel.listen(nowhere)
			time.Sleep(45 * time.Second)
			a.kernel.listen(everywhere)
			a.wantAfter(5*time.Second, false, "")
			assert.Equal(t, "the offers", a.listed("db", true), "[a ]")
		}
	})
}

func TestListeningStandbyDoesNotReplaceAHolderWhoseCheckFails(t *testing.T) {
	long.Only(t)
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		startServers(t, a, b, everywhere, "db=5432", "db=exec=true", "")
		b.Offer(t, "db=5432", "", "")
		a.Fails.Store(true)
		a.wantAfter(75*time.Second, false, "")
	})
}
