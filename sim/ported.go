package sim

import "github.com/selkie-go/selkie/swim"

// Receive implements [swim.BroadcastHandler]. The keys of a ported program have no version.
func (o *owner) Receive(item []byte, from ID) (swim.Key, bool, error) {
	key, isNew, err := o.payloadVersions.Receive(item, from)
	if o.n.world.ported {
		key.Version = 0
	}
	return key, isNew, err
}

// portedSeeds returns the one to three seeds that the owners of a ported plan announce to.
func (p Plan) portedSeeds() Set {
	count := min(1+int(p.Seed/16%3), max(p.Nodes, 1))
	return Nodes(0, 1, 2)[:count]
}

// asksSeed reports whether a node will find another because that is its seed. A ported program does
// so only while it has the record (rule 6.9).
func (r *PlanRun) asksSeed(n, seed *Node) bool {
	isRemembered := swim.Instant(r.promises.bounds.slow.ForgetAfter) > r.World.now.Add(r.promises.about["L3"].Bound) && n.core.Stats().Evicted == 0
	return n.Seeds.Has(seed.number) && (!r.World.ported || (isRemembered && r.plan.honest()))
}

func (n *Node) doubtIfPorted() {
	if !n.world.ported {
		return
	}
	n.seen.doubted = make(map[ID]bool)
	n.seen.questions = make(map[ID][]question)
	n.seen.dismissed = make(map[ID]bool)
	_ = n.Do(func(c *Core, rt swim.Runtime[ID]) error {
		c.Doubt(rt)
		return nil
	})
	for m := range n.core.Doubted() {
		n.seen.doubted[m.ID] = true
	}
}

// endDoubts notes the signs of life in a packet that has arrived.
func (s *observed) endDoubts(p *swim.Packet[ID]) {
	delete(s.doubted, p.Header.Src)
	for _, u := range p.Updates {
		if u.State.Active() {
			delete(s.doubted, u.ID)
		}
	}
}

// checkDoubted checks that a node does not make a member known that it only remembers (S44).
func (o *oracle) checkDoubted(n *Node, p *swim.Packet[ID]) {
	for _, u := range p.Updates {
		if n.seen.doubted[u.ID] && u.Sent && u.State.Active() && u.ID != p.Header.Dst && p.Header.Message != swim.MessageNack && !o.w.misused {
			o.broken("S44", n, u.ID.Node, "tells %v of %v, which it only remembers", p.Header.Dst, u.ID)
		}
	}
}
