package memberlist

import (
	"bytes"
	"maps"
	"math"
	"sync"
	"sync/atomic"
)

// maxEvents is how many calls may wait for the delegates before events are combined.
const maxEvents = 1 << 14

// notifier calls the delegates. Events and messages share one worker, because Serf
// takes a member for failed if it leaves before its last message is delivered.
type notifier struct {
	worker
	config   *Config
	messages atomic.Int64 // that wait

	state  sync.Mutex
	active map[string]*Node // after all events
	told   map[string]*Node // after the events that found room; nil while all do
}

// message queues a call that may get lost, and reports whether there was room.
func (n *notifier) message(call func()) bool {
	if n.messages.Load() >= int64(max(n.config.HandoffQueueDepth, 1)) {
		return false
	}
	n.messages.Add(1)
	return n.add(math.MaxInt, func() {
		n.messages.Add(-1)
		call()
	})
}

func (n *notifier) event(kind NodeEventType, node *Node) {
	if n.config.Events == nil {
		return
	}
	n.state.Lock()
	defer n.state.Unlock()
	if n.told == nil && !n.add(maxEvents, func() { n.call(kind, node) }) {
		n.told = maps.Clone(n.active)
		n.add(math.MaxInt, n.catchUp)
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
			gone := *was
			gone.State = StateDead
			n.call(NodeLeave, &gone)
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
		n.config.Events.NotifyJoin(node)
	case NodeLeave:
		n.config.Events.NotifyLeave(node)
	case NodeUpdate:
		n.config.Events.NotifyUpdate(node)
	}
}
