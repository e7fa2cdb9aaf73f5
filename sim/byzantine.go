package sim

import "github.com/selkie-go/selkie/swim"

// lies makes a member send false packets with the key of the cluster. Its core is not
// affected.
func (p nodeFault) lies(r *PlanRun) func() {
	if !p.n.running {
		return nil
	}
	l := lyingMember{w: r.World, n: p.n, rng: p.rng}
	for range max(1, min(p.f.Amount, 64)) {
		l.lie()
	}
	return nil
}

// A lyingMember sends false packets.
type lyingMember struct {
	w   *World
	n   *Node
	rng *rng
}

// lie sends one false statement to one or more members.
func (l lyingMember) lie() {
	to, about := l.randomNode(), l.randomNode()
	switch l.rng.below(9) {
	case 0: // numbers near their maximum
		l.sendAs(to, l.self(), swim.MessageGossip, swim.Update[ID]{Member: l.inflate(about)})
	case 8: // the same in a packet that claims to be from that member
		l.sendAs(to, l.inflate(about), swim.MessageGossip)
	case 1: // members that do not exist
		var made []swim.Update[ID]
		for range 16 {
			made = append(made, swim.Update[ID]{Member: swim.Member[ID]{ID: ID{uint32(l.rng.src.Uint64()), 1}}})
		}
		l.sendAs(to, l.self(), swim.MessageGossip, made...)
	case 2: // all others are suspect or down
		state := swim.Suspect + swim.State(l.rng.below(2))
		for _, n := range l.w.nodes {
			if n.core != nil && n != l.n {
				l.sendAs(to, l.self(), swim.MessageGossip, l.accuse(n, state))
			}
		}
	case 3: // contradictory records to two members
		l.sendAs(to, l.self(), swim.MessageGossip, l.accuse(about, swim.Down))
		alive := about.core.Self()
		alive.State = swim.Alive
		alive.Incarnation += swim.Incarnation(l.rng.below(3))
		l.sendAs(l.randomNode(), l.self(), swim.MessageGossip, swim.Update[ID]{Member: alive})
	case 4: // the receiver is down
		h := l.header(to, l.self(), swim.MessageTurnUndead)
		h.About = ID{to.number, to.latestLife() + uint32(l.rng.below(3))}
		h.AboutIncarnation = to.core.Self().Incarnation + swim.Incarnation(l.rng.below(2))
		l.send(to, &swim.Packet[ID]{Header: h})
	case 5: // a false ack in the name of another member
		h := l.header(to, about.core.Self(), swim.MessageAck)
		h.Number = uint32(l.rng.below(1000))
		if l.rng.below(2) == 0 {
			h.Message, h.About = swim.MessageForwardedAck, l.randomNode().core.Self().ID
		}
		l.send(to, &swim.Packet[ID]{Header: h})
	case 6: // a false leave of another member
		gone := about.core.Self()
		gone.State = swim.Left
		l.sendAs(to, gone, swim.MessageGossip)
	default: // outdated records
		old := about.core.Self()
		old.ID.Life = uint32(l.rng.between(1, int(min(old.ID.Life, 1<<30))))
		old.Incarnation = 0
		l.sendAs(to, old, swim.MessagePing)
	}
}

// inflate returns the record of a node with a number near its maximum.
func (l lyingMember) inflate(n *Node) swim.Member[ID] {
	m := n.core.Self()
	m.State = swim.Alive
	if l.rng.below(3) == 0 {
		m.State = swim.Left
	}
	little := l.rng.below(2)
	switch l.rng.below(4) {
	case 0:
		m.Incarnation = 1<<64 - 1 - swim.Incarnation(little)
	case 1:
		m.Metadata = 1<<64 - 1 - uint64(little)
	case 2:
		m.ID.Life = 1<<32 - 1 - uint32(little)
	default: // the highest credible life
		m.ID.Life = uint32(l.w.mostLives()) - uint32(little)
	}
	return m
}

// randomNode returns another node that has run.
func (l lyingMember) randomNode() *Node {
	for range 16 {
		if n := l.w.nodes[l.rng.below(len(l.w.nodes))]; n.core != nil && n != l.n {
			return n
		}
	}
	return l.n
}

func (l lyingMember) self() swim.Member[ID] { return l.n.core.Self() }

// accuse returns an update in which the lying member, and mostly another one, accuse a node. The
// proof is made up, too.
func (l lyingMember) accuse(n *Node, state swim.State) swim.Update[ID] {
	m := n.core.Self()
	m.State = state
	by := []ID{l.self().ID}
	if friend := l.randomNode(); friend != n && friend != l.n {
		by = append(by, friend.core.Self().ID)
	}
	return swim.Update[ID]{Member: m, By: by, Proof: swim.Proof(l.rng.below(3))}
}

func (l lyingMember) header(to *Node, as swim.Member[ID], message swim.Message) swim.Header[ID] {
	state := swim.Alive
	if as.State == swim.Left {
		state = swim.Left
	}
	return swim.Header[ID]{
		Src: as.ID, SrcIncarnation: as.Incarnation, SrcState: state, SrcMetadata: as.Metadata,
		Dst: to.core.Self().ID, Message: message,
	}
}

// sendAs sends updates in the name of a member.
func (l lyingMember) sendAs(to *Node, as swim.Member[ID], message swim.Message, updates ...swim.Update[ID]) {
	l.send(to, &swim.Packet[ID]{Header: l.header(to, as, message), Updates: updates})
}

// send sends a packet. It skips packets that the codec cannot write.
func (l lyingMember) send(to *Node, p *swim.Packet[ID]) {
	if b, err := l.w.codec.Codec.Append(nil, 1400, p); err == nil && to != l.n {
		l.w.inject(l.n, to, b)
	}
}
