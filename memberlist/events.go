package memberlist

import (
	"bytes"
	"maps"
	"math"
	"sync"
	"time"
)

// maxEvents is how many calls may wait for the delegates before events are combined.
const maxEvents = 1 << 14

// Each kind of delegate has a worker. Two orders hold between them, each for a limited time after the later
// of the two came.
const (
	// goodbyeWait is how long a goodbye waits for the messages before it. Serf takes a member for failed until
	// its last message is delivered. That may be any of them: a datagram names no sender, and others pass it on.
	goodbyeWait = time.Second
	// eventWait is how long other calls wait for the events before them, so that a program that keeps up knows
	// a member before it hears from it.
	eventWait = 20 * time.Millisecond
)

// notifier calls the delegates.
type notifier struct {
	config                             *Config
	local                              *localNode
	events, messages, pings, conflicts worker

	state  sync.Mutex
	active map[string]*Node // after all events
	told   map[string]*Node // after the events that found room; nil while all do
}

// offer queues a call that may get lost, and reports whether there was room.
func (n *notifier) offer(to *worker, call func()) bool {
	waitForEvents := n.events.ahead(eventWait)
	return to.add(1+clamp(n.config.HandoffQueueDepth, 1, math.MaxInt-1), func() { // one is running
		if waitForEvents() {
			call()
		}
	})
}

func (n *notifier) stop() {
	for _, w := range []*worker{&n.events, &n.messages, &n.pings, &n.conflicts} {
		w.stop()
	}
}

// event queues an event that waits for no messages.
func (n *notifier) event(kind NodeEventType, node *Node) {
	n.queue(kind, node, func() bool { return true })
}

// goodbye queues the event for another member that has left, behind the messages so far.
func (n *notifier) goodbye(node *Node) { n.queue(NodeLeave, node, n.messages.ahead(goodbyeWait)) }

func (n *notifier) queue(kind NodeEventType, node *Node, waitForMessages func() bool) {
	if n.config.Events == nil {
		return
	}
	n.state.Lock()
	defer n.state.Unlock()
	if last := n.active[node.Name]; kind == NodeLeave && last != nil {
		node = last // A change of versions replaces the node without an event.
	}
	call := func() {
		if waitForMessages() {
			n.call(kind, node)
		}
	}
	if n.told == nil && !n.events.add(maxEvents, call) {
		n.told = maps.Clone(n.active)
		n.events.add(math.MaxInt, n.catchUp)
	}
	if n.active[node.Name] = node; kind == NodeLeave {
		delete(n.active, node.Name)
	}
}

// catchUp delivers the net change of the events that found no room.
func (n *notifier) catchUp() {
	n.state.Lock()
	told, active := n.told, maps.Clone(n.active)
	n.told = nil
	n.state.Unlock()
	for name, was := range told {
		if is := active[name]; is == nil || is.Address() != was.Address() {
			n.call(NodeLeave, was)
			delete(told, name)
		}
	}
	for name, is := range active {
		if was := told[name]; was == nil {
			n.call(NodeJoin, is)
		} else if !bytes.Equal(was.Meta, is.Meta) {
			n.call(NodeUpdate, is)
		}
	}
}

func (n *notifier) call(kind NodeEventType, node *Node) {
	switch kind {
	case NodeJoin:
		n.handOut(node, n.config.Events.NotifyJoin)
	case NodeLeave:
		n.handOut(node, n.config.Events.NotifyLeave)
	case NodeUpdate:
		n.handOut(node, n.config.Events.NotifyUpdate)
	}
}

// handOut calls a delegate with a node, or with the local node if that is the same member. In either case the
// delegate may read the local node, which it may have kept from an earlier call.
func (n *notifier) handOut(node *Node, call func(*Node)) {
	n.local.lend(func(local *Node) {
		if node.Name == n.config.Name {
			node = local
		}
		call(node)
	})
}
