package main

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

// A cluster runs servers in virtual time. Gossip and Raft have separate networks.
type cluster struct {
	t       *testing.T
	gossip  *mem.Network
	grace   time.Duration
	servers []*server // the living ones
}

type server struct {
	name      string
	node      *selkie.Node
	raft      *raft.Raft
	transport *raft.InmemTransport
	store     *raft.InmemStore
	stop      context.CancelFunc
}

// newCluster starts a server for each name, at 10.0.0.1 and the following addresses. The first one
// leads.
func newCluster(t *testing.T, grace time.Duration, names ...string) *cluster {
	c := &cluster{t: t, gossip: mem.NewNetwork(), grace: grace}
	t.Cleanup(func() {
		for len(c.servers) > 0 {
			c.kill(c.servers[0])
		}
		time.Sleep(time.Minute) // for goroutines that wait for a timer
	})
	for i, name := range names {
		c.start(name, i+1, raft.NewInmemStore())
	}
	first := c.servers[0]
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(first.name), Address: first.transport.LocalAddr()}}}
	assert.Must(t, first.raft.BootstrapCluster(alone).Error())
	c.wantLivingVotersAfter(10 * time.Second)
	return c
}

// start starts a server at 10.0.0.host.
func (c *cluster) start(name string, host int, store *raft.InmemStore) *server {
	addr, transport := raft.NewInmemTransport(raft.ServerAddress(fmt.Sprintf("10.0.0.%d:8300", host)))
	var seeds []string
	for _, other := range c.servers {
		transport.Connect(other.transport.LocalAddr(), other.transport)
		other.transport.Connect(addr, transport)
		seeds = append(seeds, other.node.Self().Addr().String())
	}
	cfg := raftConfig(name)
	cfg.LogOutput = io.Discard
	r, err := raft.NewRaft(cfg, noState{}, store, store, raft.NewInmemSnapshotStore(), transport)
	assert.Must(c.t, err)
	conn, err := c.gossip.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", host)))
	assert.Must(c.t, err)
	ctx, stop := context.WithCancel(c.t.Context())
	s := &server{name: name, raft: r, transport: transport, store: store, stop: stop}
	s.node, err = selkie.Start(ctx, selkie.Config{Name: name, Transport: conn, Seeds: seeds, Tags: map[string]string{"raft": string(addr)}})
	assert.Must(c.t, err)
	go reconcile(ctx, s.node, r, c.grace)
	c.servers = append(c.servers, s)
	return s
}

func (c *cluster) kill(s *server) {
	c.servers = slices.DeleteFunc(c.servers, func(other *server) bool { return other == s })
	s.stop()
	s.node.Close()
	s.raft.Shutdown()
	for _, other := range c.servers {
		other.transport.Disconnect(s.transport.LocalAddr())
	}
}

// cutGossip separates some servers from the others, or nobody if there are none. Raft still reaches
// all.
func (c *cluster) cutGossip(side ...*server) {
	inside := make(map[netip.Addr]bool)
	for _, s := range side {
		inside[s.node.Self().Addr().Addr()] = true
	}
	crosses := func(from, to netip.AddrPort) bool { return inside[from.Addr()] != inside[to.Addr()] }
	c.gossip.Change(func(n *mem.Network) { n.Lost, n.CutStream = crosses, crosses })
}

func (c *cluster) wantLivingVotersAfter(d time.Duration) {
	c.t.Helper()
	time.Sleep(d)
	var want []string
	for _, s := range c.servers {
		want = append(want, fmt.Sprint(s.name, "@", s.transport.LocalAddr()))
	}
	slices.Sort(want)
	for _, s := range c.servers {
		if got := voters(s.raft); !slices.Equal(got, want) {
			c.t.Fatalf("%s has the voters %v, want %v", s.name, got, want)
		}
	}
}

// wantChanges checks how often the voters have changed after an index of the server's log.
func (s *server) wantChanges(t *testing.T, after uint64, want int) {
	t.Helper()
	var changes []raft.Configuration
	for index := after + 1; index <= s.raft.LastIndex(); index++ {
		var entry raft.Log
		assert.Must(t, s.store.GetLog(index, &entry))
		if entry.Type == raft.LogConfiguration {
			changes = append(changes, raft.DecodeConfiguration(entry.Data))
		}
	}
	if len(changes) != want {
		t.Errorf("the voters changed %d times, want %d: %v", len(changes), want, changes)
	}
}

func TestMovedServerNeverLosesItsVote(t *testing.T) {
	for _, host := range []int{0, 9} { // before and after the old address, in the order of the members
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 10*time.Second, "a", "b", "c")
			leader, old := c.servers[0], c.servers[2]
			before := leader.raft.LastIndex()
			c.cutGossip(old) // its machine dies, so it stays alive in the lists for a while
			c.kill(old)
			c.start(old.name, host, old.store)
			c.wantLivingVotersAfter(time.Minute)
			leader.wantChanges(t, before, 1)
		})
	}
}

func TestNewIDReplacesTheOldOneWithoutGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Hour, "a", "b", "c")
		c.kill(c.servers[2])
		c.start("new", 3, raft.NewInmemStore())
		c.wantLivingVotersAfter(10 * time.Second)
	})
}

func TestKilledLeaderIsRemovedAndCanReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Second, "a", "b", "c")
		leader := c.servers[0]
		c.kill(leader)
		c.wantLivingVotersAfter(30 * time.Second)
		c.start(leader.name, 1, leader.store)
		c.wantLivingVotersAfter(10 * time.Second)
	})
}

func TestRestartWithinTheGracePeriodChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 30*time.Second, "a", "b", "c")
		leader, old := c.servers[0], c.servers[2]
		before := leader.raft.LastIndex()
		c.kill(old)
		time.Sleep(20 * time.Second)
		c.start(old.name, 3, old.store)
		c.wantLivingVotersAfter(time.Minute)
		leader.wantChanges(t, before, 0)
	})
}

func TestLeaderWhoseGossipIsCutOffRemovesNobody(t *testing.T) {
	for _, side := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 10*time.Second, "a", "b", "c", "d", "e")
			leader := c.servers[0]
			before := leader.raft.LastIndex()
			c.cutGossip(c.servers[:side]...)
			time.Sleep(2 * time.Minute)
			if m, _ := leader.node.MemberNamed("e"); m.State != selkie.Down || leader.raft.State() != raft.Leader {
				t.Fatalf("the first server is %v and lists %v, want a leader that takes it for down", leader.raft.State(), m)
			}
			c.cutGossip()
			c.wantLivingVotersAfter(2 * time.Minute)
			leader.wantChanges(t, before, 0)
		})
	}
}

func TestActiveMemberThatRaftCannotReachKeepsItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Second, "a", "b", "c")
		leader := c.servers[0]
		before := leader.raft.LastIndex()
		leader.transport.Disconnect(c.servers[2].transport.LocalAddr())
		c.wantLivingVotersAfter(time.Minute)
		leader.wantChanges(t, before, 0)
	})
}

func TestLeaderRemovesAServerThatDiedBeforeItJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2*time.Minute, "a", "b", "c")
		dead := c.servers[2]
		c.kill(dead)
		time.Sleep(time.Minute)
		for _, s := range c.servers { // Otherwise they would tell the new server of the failure.
			assert.Must(t, s.node.Forget(dead.node.Self().ID))
		}
		late := c.start("d", 4, raft.NewInmemStore())
		time.Sleep(5 * time.Second)
		assert.Must(t, c.servers[0].raft.LeadershipTransferToServer("d", late.transport.LocalAddr()).Error())
		if m, listed := late.node.MemberNamed("c"); listed || len(voters(late.raft)) != 4 {
			t.Fatalf("the new leader lists %v and has the voters %v, want a voter that it does not list", m, voters(late.raft))
		}
		c.wantLivingVotersAfter(3 * time.Minute)
	})
}
