package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// occupied reports whether the process is busy or paused.
func (n *Node) occupied() bool { return n.stopped > 0 || n.busy > n.world.now || len(n.waiting) > 0 }

// arrive handles a packet that arrives.
func (n *Node) arrive(ev *queuedEvent) {
	w := n.world
	switch {
	case !n.running:
		w.lose(ev.flight(), "no-process")
	case n.firewall.rejects():
		w.lose(ev.flight(), "cut")
	case ev.cluster != n.clusterNumber() && n.sealer == nil:
		w.lose(ev.flight(), "other-cluster")
	case n.blocked.depth > 0:
		n.keepInSocket(ev)
		return
	case n.occupied():
		n.wait(ev)
		return
	default:
		n.receive(ev)
	}
	w.release(ev.data)
}

// wait keeps an event for later, because the process is busy.
func (n *Node) wait(ev *queuedEvent) {
	w := n.world
	if ev.kind == queuedPacket {
		packets := 0
		for i := range n.waiting {
			if n.waiting[i].kind == queuedPacket {
				packets++
			}
		}
		if packets >= w.socketSize() {
			w.lose(ev.flight(), "socket")
			w.release(ev.data)
			return
		}
	}
	ev.epoch = n.epoch
	n.waiting = append(n.waiting, *ev)
	n.wakeLater()
}

// wakeLater queues an event that lets the process go on when it is free.
func (n *Node) wakeLater() {
	if n.wakeQueued || n.stopped > 0 || len(n.waiting) == 0 {
		return
	}
	n.wakeQueued = true
	n.world.queue.add(queuedEvent{at: max(n.busy, n.world.now), cause: n.world.step, kind: queuedWake, node: n, epoch: n.epoch}, rankPlan)
}

// catchUp handles the events that waited, until the process is busy again. Packets keep
// their order, and so do timer events. Which of the two comes next is random, as in a
// program that selects between channels.
func (n *Node) catchUp() {
	n.wakeQueued = false
	for len(n.waiting) > 0 && n.running && n.stopped == 0 && n.busy <= n.world.now {
		at := 0
		if n.rng.below(2) == 0 {
			first := n.waiting[0].kind
			if other := slices.IndexFunc(n.waiting, func(ev queuedEvent) bool { return ev.kind != first }); other > 0 {
				at = other
			}
		}
		ev := n.waiting[at]
		n.waiting = slices.Delete(n.waiting, at, at+1)
		switch ev.kind {
		case queuedPacket:
			n.receive(&ev)
			n.world.release(ev.data)
		case queuedTimer:
			n.tick(&ev)
		case queuedDial:
			n.handleDial(&ev)
		case queuedStream:
			ev.do()
		}
	}
	n.wakeLater()
}

// receive passes an arriving packet to the core.
func (n *Node) receive(ev *queuedEvent) {
	w := n.world
	w.fold(uint64(ev.from.number), uint64(len(ev.data)))
	data := ev.data
	if n.sealer != nil {
		if data = n.unseal(ev); data == nil {
			return
		}
	}
	if w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventReceive, Peer: ev.from.number, Data: data, Cause: ev.cause})
	}
	n.handle(data, ev.edges)
	if n.owner != nil {
		n.owner.received(data)
	}
}

// handle passes bytes to the core.
func (n *Node) handle(data []byte, edges uint8) error {
	n.enter(input{kind: inputPacket, edges: edges})
	n.world.oracle.received(n, data)
	err := n.core.HandleData(data, (*effects)(n))
	n.exit(err)
	if n.TrustsDead && errors.Is(err, swim.DropDownSender) {
		n.acceptFromDead(data)
	}
	return err
}

// acceptFromDead applies the updates of a packet although its sender is down, and answers
// a ping.
func (n *Node) acceptFromDead(data []byte) {
	var p swim.Packet[ID]
	if n.world.codec.Codec.Parse(data, &p) != nil {
		return
	}
	n.Apply(p.Updates, true)
	h, self := &p.Header, n.core.Self()
	answer := swim.Header[ID]{Src: self.ID, SrcIncarnation: self.Incarnation, Dst: h.Src, Number: h.Number}
	switch h.Message {
	case swim.MessagePing:
		answer.Message = swim.MessageAck
	case swim.MessageIndirectPing:
		answer.Message, answer.About = swim.MessageIndirectAck, h.About
	default:
		return
	}
	if packet, err := n.world.codec.Codec.Append(nil, 1400, &swim.Packet[ID]{Header: answer}); err == nil {
		(*effects)(n).SendTo(h.Src, packet)
	}
}

// due handles a timer event, if its process still runs.
func (n *Node) due(ev *queuedEvent) {
	switch {
	case ev.epoch != n.epoch || !n.running:
	case n.occupied():
		n.wait(ev)
	default:
		n.tick(ev)
	}
}

// tick passes a timer event to the core. If the clock of the node stood still, the event
// is not yet due, and is queued again.
func (n *Node) tick(ev *queuedEvent) {
	w := n.world
	if n.blocked.stuck.has(threadOf(ev.timer.Kind)) {
		n.blocked.events = append(n.blocked.events, *ev)
		return
	}
	if local := n.clock.at(w.now); local < ev.due && ev.due.Sub(local) > n.Early {
		n.schedule(ev.timer, ev.due, ev.cause, 0)
		return
	}
	if w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventTimer, Timer: ev.timer, Cause: ev.cause})
	}
	w.fold(uint64(ev.timer.Kind), uint64(ev.timer.Token))
	if n.clock.at(w.now) > ev.due {
		w.oracle.coverage.hit(coverLateTimer)
	}
	n.blocked.running = threadOf(ev.timer.Kind)
	n.enter(input{kind: inputTimer, timer: ev.timer.Kind})
	w.oracle.fired(n, ev.timer)
	err := n.core.HandleTimer(ev.timer, (*effects)(n))
	n.exit(err)
	n.blocked.running = noThread
}

// schedule queues a timer event for an instant of the node's clock.
func (n *Node) schedule(t swim.Timer[ID], due swim.Instant, cause uint64, shift time.Duration) {
	w := n.world
	at := max(w.now, n.clock.when(due, w.now).Add(shift))
	rank := rankTimer + uint8(t.Kind)
	if n.Grain > 0 {
		at = at.Add(n.Grain - 1 - time.Duration(at-1)%n.Grain)
		rank = rankTimer + uint8(n.rng.below(8))
	}
	w.queue.add(queuedEvent{at: at, cause: cause, kind: queuedTimer, node: n, epoch: n.epoch, timer: t, due: due}, rank)
}

// enter begins an input.
func (n *Node) enter(in input) {
	n.world.current = n
	n.world.oracle.entered(n, in)
}

// exit ends an input. It runs the checks, and keeps the node busy for the time that the
// input takes.
func (n *Node) exit(err error) {
	w := n.world
	if n.Cost > 0 {
		n.busy = w.now.Add(n.Cost)
	}
	w.fold(uint64(w.now), uint64(n.number))
	if err != nil && w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventDrop, Text: err.Error(), Cause: w.step})
	}
	if w.Trace != nil {
		n.changes.compare(n)
	}
	w.oracle.stepped(n, err)
	w.current = nil
	if n.sealer != nil {
		n.noteIdentity(n.core.Self().ID)
	}
	if n.streams.on {
		n.followHeld()
	}
}
