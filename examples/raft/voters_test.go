package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

// A cluster runs servers in virtual time. Raft has a network of its own, which partitions spare.
type cluster struct {
	*selkietest.Cluster[*server]
	t     *testing.T
	grace time.Duration

	mu         sync.Mutex
	disks      map[string]disk // by machine
	transports map[string]*raft.InmemTransport
}

// A disk has what a server keeps when it restarts or moves.
type disk struct {
	name  string
	store *raft.InmemStore
}

type server struct {
	disk
	cluster   *cluster
	node      *selkie.Node
	raft      *raft.Raft
	transport *raft.InmemTransport
}

// inCluster runs a test with servers that all vote. The first one leads.
func inCluster(t *testing.T, size int, grace time.Duration, test func(*testing.T, *cluster)) {
	c := &cluster{grace: grace, disks: make(map[string]disk), transports: make(map[string]*raft.InmemTransport)}
	selkietest.Run(t, size, c.start, func(t *testing.T, kit *selkietest.Cluster[*server]) {
		c.t, c.Cluster = t, kit
		first := c.server(0)
		alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(first.name), Address: first.transport.LocalAddr()}}}
		assert.Must(t, first.raft.BootstrapCluster(alone).Error())
		c.wantLivingVotersAfter(10 * time.Second)
		test(t, c)
	})
}

func (c *cluster) server(i int) *server { return c.Members()[i].Program() }

func (c *cluster) start(ctx context.Context, cfg selkie.Config) (*server, error) {
	s := c.newServer(cfg.Name)
	raftCfg := raftConfig(s.name)
	raftCfg.LogOutput = io.Discard
	var err error
	s.raft, err = raft.NewRaft(raftCfg, noState{}, s.store, s.store, raft.NewInmemSnapshotStore(), s.transport)
	if err != nil {
		return nil, err
	}
	cfg.Name = s.name
	cfg.DataDir = ""
	cfg.Tags["raft"] = string(s.transport.LocalAddr())
	s.node, err = selkie.Start(ctx, cfg)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	go reconcile(ctx, s.node, s.raft, c.grace)
	return s, nil
}

// newServer connects a machine to Raft's network. A new machine gives its name to the server.
func (c *cluster) newServer(host string) *server {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, hasDisk := c.disks[host]; !hasDisk {
		c.disks[host] = disk{host, raft.NewInmemStore()}
	}
	addr, transport := raft.NewInmemTransport(raft.ServerAddress(host + ":8300"))
	for _, other := range c.transports {
		transport.Connect(other.LocalAddr(), other)
		other.Connect(addr, transport)
	}
	c.transports[string(addr)] = transport
	return &server{disk: c.disks[host], cluster: c, transport: transport}
}

// Close takes the server off Raft's network, and ends it.
func (s *server) Close() error {
	s.cluster.mu.Lock()
	defer s.cluster.mu.Unlock()
	delete(s.cluster.transports, string(s.transport.LocalAddr()))
	for _, other := range s.cluster.transports {
		other.Disconnect(s.transport.LocalAddr())
	}
	s.raft.Shutdown()
	return nil
}

func (c *cluster) wantLivingVotersAfter(d time.Duration) {
	c.t.Helper()
	time.Sleep(d)
	var want []string
	for _, m := range c.Running() {
		s := m.Program()
		want = append(want, fmt.Sprint(s.name, "@", s.transport.LocalAddr()))
	}
	slices.Sort(want)
	for _, m := range c.Running() {
		s := m.Program()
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
	inCluster(t, 3, 10*time.Second, func(t *testing.T, c *cluster) {
		leader, home := c.server(0), c.Members()[2]
		c.disks["m4"] = c.disks["m3"]
		// The new address comes after the old one in the order of the members, and then before it.
		for _, startElsewhere := range []func(){func() { c.Add() }, home.Restart} {
			before := leader.raft.LastIndex()
			c.Running()[2].CutPower()    // It stays alive in the lists for a while.
			time.Sleep(time.Millisecond) // Its Raft lets go of the store.
			startElsewhere()
			c.wantLivingVotersAfter(time.Minute)
			leader.wantChanges(t, before, 1)
		}
	})
}

func TestNewIDReplacesTheOldOneWithoutGrace(t *testing.T) {
	inCluster(t, 3, time.Hour, func(t *testing.T, c *cluster) {
		c.Members()[2].Kill()
		c.disks["m3"] = disk{"new", raft.NewInmemStore()}
		c.Members()[2].Restart()
		c.wantLivingVotersAfter(10 * time.Second)
	})
}

func TestKilledLeaderIsRemovedAndCanReturn(t *testing.T) {
	inCluster(t, 3, 10*time.Second, func(t *testing.T, c *cluster) {
		leader := c.Members()[0]
		leader.Kill()
		c.wantLivingVotersAfter(30 * time.Second)
		leader.Restart()
		c.wantLivingVotersAfter(10 * time.Second)
	})
}

func TestRestartWithinTheGracePeriodChangesNothing(t *testing.T) {
	inCluster(t, 3, 30*time.Second, func(t *testing.T, c *cluster) {
		leader, old := c.server(0), c.Members()[2]
		before := leader.raft.LastIndex()
		old.Kill()
		time.Sleep(20 * time.Second)
		old.Restart()
		c.wantLivingVotersAfter(time.Minute)
		leader.wantChanges(t, before, 0)
	})
}

func TestLeaderWhoseGossipIsCutOffRemovesNobody(t *testing.T) {
	for _, side := range []int{1, 2} {
		inCluster(t, 5, 10*time.Second, func(t *testing.T, c *cluster) {
			leader := c.server(0)
			before := leader.raft.LastIndex()
			c.Partition(c.Members()[:side]...)
			time.Sleep(2 * time.Minute)
			if m, _ := leader.node.MemberNamed("m5"); m.State != selkie.Down || leader.raft.State() != raft.Leader {
				t.Fatalf("the first server is %v and lists %v, want a leader that takes it for down", leader.raft.State(), m)
			}
			c.Heal()
			c.wantLivingVotersAfter(2 * time.Minute)
			leader.wantChanges(t, before, 0)
		})
	}
}

func TestActiveMemberThatRaftCannotReachKeepsItsVote(t *testing.T) {
	inCluster(t, 3, 10*time.Second, func(t *testing.T, c *cluster) {
		leader := c.server(0)
		before := leader.raft.LastIndex()
		leader.transport.Disconnect(c.server(2).transport.LocalAddr())
		c.wantLivingVotersAfter(time.Minute)
		leader.wantChanges(t, before, 0)
	})
}

func TestLeaderRemovesAServerThatDiedBeforeItJoined(t *testing.T) {
	inCluster(t, 3, 2*time.Minute, func(t *testing.T, c *cluster) {
		dead := c.Members()[2]
		dead.Kill()
		time.Sleep(time.Minute)
		for _, m := range c.Running() { // Otherwise they would tell the new server of the failure.
			assert.Must(t, m.Node().Forget(dead.Node().Self().ID))
		}
		late := c.Add().Program()
		time.Sleep(5 * time.Second)
		assert.Must(t, c.server(0).raft.LeadershipTransferToServer("m4", late.transport.LocalAddr()).Error())
		if m, listed := late.node.MemberNamed("m3"); listed || len(voters(late.raft)) != 4 {
			t.Fatalf("the new leader lists %v and has the voters %v, want a voter that it does not list", m, voters(late.raft))
		}
		c.wantLivingVotersAfter(3 * time.Minute)
	})
}
