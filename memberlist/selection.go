package memberlist

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// nodeStates returns the members for a [NodeSelectionDelegate]. The result is new each time, so the
// delegate may keep or reorder it.
func (b *bridge) nodeStates() []*NodeState {
	wall, now := time.Now(), b.out.Now()
	states := make([]NodeState, 0, 1+b.core.NumActive())
	add := func(p *peer, state NodeStateType) {
		node := *p.node
		node.State = NodeStateType(p.State)
		states = append(states, NodeState{node, p.Incarnation, state, wall.Add(p.since.Sub(now))})
	}
	add(&b.self.peer, NodeStateType(b.self.State))
	for known := range b.core.Known() {
		if p := b.peers.byName[known.ID.name]; !b.isForgotten(p) {
			add(p, NodeStateType(known.State))
		}
	}
	all := make([]*NodeState, len(states))
	for i := range states {
		all[i] = &states[i]
	}
	return all
}

// A selection is the answer of a [NodeSelectionDelegate].
type selection struct {
	pool  []*NodeState
	first *NodeState
}

// selectNodes asks the delegate. Without one all members are in the pool.
func (m *Memberlist) selectNodes() (s selection) {
	if m.step(func() { s.pool = m.bridge.nodeStates() }) && m.config.NodeSelection != nil {
		s.pool, s.first = m.config.NodeSelection.SelectNodes(s.pool)
	}
	return s
}

// draw returns up to n other members of a selection that are in a fit state now, none twice. Only
// their names count, so a delegate cannot direct traffic to an address of its own.
func (b *bridge) draw(s selection, n int, isFit func(swim.State) bool) (drawn []*peer) {
	add := func(node *NodeState) {
		if node == nil {
			return
		}
		if p, state := b.find(node.Name); p != nil && isFit(state) && !slices.Contains(drawn, p) {
			drawn = append(drawn, p)
		}
	}
	add(s.first)
	for pool := slices.Clone(s.pool); len(pool) > 0 && len(drawn) < n; pool = pool[1:] {
		i := rand.N(len(pool))
		add(pool[i])
		pool[i] = pool[0]
	}
	return drawn
}

// choose returns up to n members for a round.
func (m *Memberlist) choose(n int, isFit func(swim.State) bool) (chosen []target) {
	s := m.selectNodes()
	m.step(func() {
		for _, p := range m.bridge.draw(s, n, isFit) {
			chosen = append(chosen, p.target)
		}
	})
	return chosen
}

// broadcastReceivers returns the members for a round of broadcasts.
func (m *Memberlist) broadcastReceivers() []target {
	n := m.config.GossipNodes
	if !m.config.gossips() {
		n = 2 // an original adds them to its ping and to its ack
	}
	if m.config.NodeSelection != nil {
		return m.choose(n, swim.State.Active)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bridge.peers.upNext(n)
}

// maxPartners bounds the push/pulls of a round that run at a time. Each holds all state twice.
const maxPartners = 8

// pushPullWithAny is a round of periodic push/pulls.
func (m *Memberlist) pushPullWithAny() {
	m.pushPullRound(func(with Address) error { return m.pushPull(with, false) })
}

// pushPullRound chooses partners for a push/pull. One that is silent delays no other.
func (m *Memberlist) pushPullRound(pushPull func(Address) error) {
	var all sync.WaitGroup
	room := make(chan struct{}, maxPartners)
	for _, to := range m.choose(max(m.config.PushPullNodes, 1), func(s swim.State) bool { return s == swim.Alive }) {
		room <- struct{}{}
		all.Go(func() {
			m.pushPullWithMember(to.Address, pushPull)
			<-room
		})
	}
	all.Wait()
}

// steerGossip lets the NodeSelectionDelegate, if there is one, choose who gets updates. The core
// decides on a round under the lock, so a worker asks the delegate. Rounds that come meanwhile
// become one.
func (m *Memberlist) steerGossip() {
	if m.config.NodeSelection == nil {
		return
	}
	var (
		rounds worker
		wanted int // receivers of the next round; guarded by m.mu
	)
	round := func() {
		s := m.selectNodes()
		m.step(func() {
			n := wanted
			wanted = 0
			m.bridge.gossipTo(m.bridge.draw(s, n, swim.State.Active))
		})
	}
	m.bridge.core.Steer(func(receivers int) {
		if wanted == 0 {
			rounds.add(2, round) // the last round may be just returning
		}
		wanted = max(wanted, receivers)
	})
}

func (b *bridge) gossipTo(receivers []*peer) {
	ids := make([]identity, len(receivers))
	for i, p := range receivers {
		ids[i] = p.id
	}
	_ = b.core.GossipTo(ids, b.out) // after Leave, or alone, there is nothing to send
	b.flush()
}
