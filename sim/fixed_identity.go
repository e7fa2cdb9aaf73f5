package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// fixIdentity gives a process an identity that cannot renew, which is the default in foca. Whenever
// the process is down for good, its owner waits and then reuses that identity.
func (p nodeFault) fixIdentity(r *PlanRun) func() {
	n := p.n
	if !n.takesPart() || n.latestLife() >= fixedLife {
		return nil
	}
	fixed := ID{n.number, fixedLife}
	_ = n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.ChangeIdentity(fixed, rt) })
	hasEnded := false
	isFixed := func() bool { return !hasEnded && n.running && n.core.Self().ID == fixed }

	var watch func()
	watch = func() {
		switch {
		case !isFixed():
		case n.core.Self().State != swim.Down:
			r.World.After(r.World.profile.Config.WithDefaults().Period, watch)
		default:
			r.World.After(max(time.Duration(p.f.Amount), time.Millisecond), func() {
				if isFixed() {
					n.reuseIdentity()
					watch()
				}
			})
		}
	}
	watch()
	return func() {
		if isFixed() {
			n.renew(1)
		}
		hasEnded = true
	}
}

// reuseIdentity lets a process that is down for good go on with its identity, and join again.
func (n *Node) reuseIdentity() {
	_ = n.Do(func(c *Core, rt swim.Runtime[ID]) error {
		n.world.oracle.noteReuse(n)
		return c.ReuseIdentity(rt)
	})
	n.world.oracle.checkReused(n)
	for _, seed := range n.setSeeds() {
		_ = n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(seed, rt) })
	}
}

// cutOffFixedIdentity draws a node that cannot renew, and is cut off until the others have declared
// it down. Its owner waits for up to a quarter of the plan before it reuses the identity.
func (s *planner) cutOffFixedIdentity() {
	node := Nodes(uint32(s.plan.Nodes - 1))
	s.at = 0
	s.group = "fixed identity"
	s.add(Fault{Kind: FaultFixedIdentity, Nodes: node, For: s.plan.For * 3 / 4, Amount: int64(s.rng.logTime(s.period, s.plan.For/4))})
	s.add(Fault{Kind: FaultPartition, At: 10 * s.period, For: s.periods(10, 60), Groups: []Set{node, s.others(node)}})
}

// noteReuse notes the members that a defunct process holds down, just before it reuses its identity.
func (o *oracle) noteReuse(n *Node) {
	if n.core.Self().State != swim.Down {
		return
	}
	n.seen.withdrawn = make(map[ID]bool)
	for m := range n.core.Known() {
		if m.State == swim.Down {
			n.seen.withdrawn[m.ID] = true
			o.coverage.hit(coverWithdrawn)
		}
	}
}

// checkReused checks that a process that has reused its identity lists none of the members that it
// held down (S46).
func (o *oracle) checkReused(n *Node) {
	for u := range n.core.State() {
		if n.seen.withdrawn[u.ID] && n.core.Self().State == swim.Alive && o.honest {
			o.broken("S46", n, u.ID.Node, "still lists %v as %v after it came back", u.ID, u.State)
		}
	}
}

// checkWithdrawn checks that a process does not repeat a verdict from before it reused its identity
// (S46).
func (o *oracle) checkWithdrawn(n *Node, p *swim.Packet[ID]) {
	if len(n.seen.withdrawn) == 0 || !o.honest || o.w.misused { // A misusing owner may apply verdicts.
		return
	}
	for _, u := range p.Updates {
		if n.seen.withdrawn[u.ID] && u.Sent && u.State == swim.Down {
			o.broken("S46", n, u.ID.Node, "tells %v that %v is down, as it believed before it came back", p.Header.Dst, u.ID)
		}
	}
}

// followWithdrawn notes the members of which a process has news since it reused its identity.
func (s *observed) followWithdrawn(p *swim.Packet[ID]) {
	delete(s.withdrawn, p.Header.Src)
	for _, u := range p.Updates {
		delete(s.withdrawn, u.ID)
	}
}
