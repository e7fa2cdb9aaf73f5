package main

import (
	"context"
	"errors"
	"log"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/selkie-go/selkie"
)

// reconcile makes Raft's voters follow the members that have the tag "raft", until ctx ends. Every
// server runs it, and the one that leads acts. It looks at the current state instead of reacting to
// the events of the node, so it also repairs what happened while there was no leader.
func reconcile(ctx context.Context, node *selkie.Node, r *raft.Raft, grace time.Duration) {
	observations := make(chan raft.Observation, 16)
	observer := raft.NewObserver(observations, false, nil)
	r.RegisterObserver(observer)
	defer r.DeregisterObserver(observer)
	for tick := time.Tick(time.Second / 4); ctx.Err() == nil; {
		var err error
		select {
		case <-tick:
			if r.State() == raft.Leader {
				err = addAlive(node, r)
			}
		case o := <-observations: // a leader reports every heartbeat that fails
			if failed, ok := o.Data.(raft.FailedHeartbeatObservation); ok && isDead(node, failed, grace) {
				err = r.RemoveServer(failed.PeerID, 0, 0).Error()
			}
		}
		if err != nil {
			log.Print(err)
		}
	}
}

// addresses lets Raft find a server that has moved while there was no leader to note its new
// address. Without that, the servers could never elect one after most of them have moved.
type addresses struct{ node atomic.Pointer[selkie.Node] }

// ServerAddr implements [raft.ServerAddressProvider]. After an error, Raft uses the address in its
// log.
func (a *addresses) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if node := a.node.Load(); node != nil {
		m, _ := node.MemberNamed(string(id))
		if addr, isServer := m.Tag("raft"); isServer {
			return raft.ServerAddress(addr), nil
		}
	}
	return "", errors.New("it is not a member")
}

// isDead reports whether a server has not answered Raft for the grace period, and is no active
// member either. The members alone do not tell, because a leader whose gossip is cut off takes
// healthy servers for down.
func isDead(node *selkie.Node, failed raft.FailedHeartbeatObservation, grace time.Duration) bool {
	m, listed := node.MemberNamed(string(failed.PeerID)) // a server that died long ago may not be listed
	return time.Since(failed.LastContact) >= grace && (!listed || !m.State.Active())
}

// addAlive gives each server that is alive a vote at its current address.
func addAlive(node *selkie.Node, r *raft.Raft) error {
	for m := range node.Members() {
		addr, isServer := m.Tag("raft")
		if !isServer || m.State != selkie.Alive {
			continue
		}
		if named, _ := node.MemberNamed(m.Name()); named.ID != m.ID {
			continue // a server that has just moved can be alive at two addresses
		}
		want := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(m.Name()), Address: raft.ServerAddress(addr)}
		servers := r.GetConfiguration().Configuration().Servers
		if slices.Contains(servers, want) {
			continue
		}
		for _, s := range servers {
			if s.Address == want.Address && s.ID != want.ID { // Raft refuses two servers at one address
				if err := r.RemoveServer(s.ID, 0, 0).Error(); err != nil {
					return err
				}
			}
		}
		if err := r.AddVoter(want.ID, want.Address, 0, 0).Error(); err != nil {
			return err
		}
	}
	return nil
}
