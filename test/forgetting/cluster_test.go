package forgetting

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader"
)

// forgetAfter stands for the day after which members are forgotten.
const forgetAfter = 4 * time.Minute

// A machine is identified by its number. Machine 0 is the first seed.
type machine int

func (m machine) addr() netip.AddrPort { return netip.MustParseAddrPort(parttest.Addr(int(m))) }

func (m machine) String() string { return fmt.Sprint("m", int(m)) }

type member struct {
	*selkie.Node
	group *leader.Group
}

type cluster struct {
	t       *testing.T
	network *simnet.Network
	dir     string
	voters  []string
	members map[machine]member // members has those that run.
}

// inGroup runs a test in virtual time, with a cluster whose voters have begun to grant leases.
func inGroup(t *testing.T, size machine, voters []string, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, network: nodetest.NewSimulatedLAN(), dir: t.TempDir(),
			voters: voters, members: map[machine]member{},
		}
		defer func() { c.powerOff(c.running()...) }()
		for at := range size {
			c.start(at, at.String(), 0)
		}
		time.Sleep(40 * time.Second) // A new group grants nothing for 30 seconds.
		test(t, c)
	})
}

func (c *cluster) running() []machine { return slices.Sorted(maps.Keys(c.members)) }

// first returns the running member with the lowest number.
func (c *cluster) first() member { return c.members[c.running()[0]] }

func (c *cluster) start(at machine, name string, seed machine) {
	dir := filepath.Join(c.dir, at.String())
	node := nodetest.Start(c.t, c.network, at.addr().String(), func(cfg *selkie.Config) {
		cfg.Name = name
		cfg.Keys = []selkie.Key{parttest.KeyA}
		cfg.Seeds = []string{seed.addr().String()}
		cfg.DataDir = dir
		cfg.Protocol.ForgetAfter = forgetAfter
	})
	group, err := leader.Start(node, leader.Config{Dir: filepath.Join(dir, "leader"), Voters: c.voters})
	assert.Must(c.t, err)
	c.members[at] = member{node, group}
	time.Sleep(137 * time.Millisecond)
}

func (c *cluster) powerOff(machines ...machine) {
	for _, at := range machines {
		c.network.Host(at.addr()).PowerOff()
		c.members[at].Close()
		c.members[at].group.Close(context.Background())
		delete(c.members, at)
	}
}

func (c *cluster) leave(machines ...machine) {
	for _, at := range machines {
		assert.Must(c.t, c.members[at].Leave(c.t.Context()))
		c.powerOff(at)
	}
}

// remove waits until some members are down, and removes them.
func (c *cluster) remove(machines ...machine) {
	time.Sleep(2 * time.Minute)
	for _, at := range machines {
		m := nodetest.WantState(c.t, c.first().Node, at.addr().String(), selkie.Down)
		assert.Must(c.t, c.first().Remove(m.ID))
	}
}

// withLease calls a function while a member holds the lease "job", which it must not lose.
func (c *cluster) withLease(holder member, work func()) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	err := holder.group.Lead(ctx, "job", func(held context.Context, _ *leader.Lease) error {
		work()
		return held.Err()
	})
	assert.Must(c.t, err)
}

// hold lets a member hold the lease "job" until the member ends.
func (c *cluster) hold(at machine) {
	holder := c.members[at]
	granted := make(chan struct{})
	go holder.group.Lead(c.t.Context(), "job", func(held context.Context, _ *leader.Lease) error {
		close(granted)
		<-held.Done()
		return nil
	})
	<-granted
}

// countStrayCalls gives the vacant addresses, except for the seed's, to other programs for some
// time, and returns how many datagrams and connections these receive.
func (c *cluster) countStrayCalls(d time.Duration) int64 {
	var calls atomic.Int64
	for at := machine(1); at < newcomer; at++ {
		if _, isRunning := c.members[at]; isRunning {
			continue
		}
		socket := c.network.Host(at.addr()).Listen()
		defer socket.Close()
		go countDatagrams(socket, &calls)
		go countConnections(socket, &calls)
	}
	time.Sleep(d)
	return calls.Load()
}

func countDatagrams(socket *simnet.Socket, count *atomic.Int64) {
	buffer := make([]byte, 2000)
	for {
		if _, _, err := socket.ReadFrom(buffer); err != nil {
			return
		}
		count.Add(1)
	}
}

func countConnections(socket *simnet.Socket, count *atomic.Int64) {
	for {
		conn, err := socket.Accept()
		if err != nil {
			return
		}
		conn.Close()
		count.Add(1)
	}
}
