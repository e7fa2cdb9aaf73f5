package memberlist

import "time"

// A Delegate lets a program send its own data with the protocol. Its methods are called concurrently.
//
// No delegate of any kind runs under a lock of this package. It may call any method of [Memberlist], and
// if it blocks, the member still probes and answers.
type Delegate interface {
	// NodeMeta returns the metadata of this member, of at most limit bytes.
	NodeMeta(limit int) []byte
	// NotifyMsg gets a user message. A broadcast may come several times. Messages from datagrams come one
	// at a time. NotifyLeave for a member that left waits for those before its goodbye, at most a second.
	NotifyMsg([]byte)
	// GetBroadcasts returns user messages for one datagram of gossip. Together, and with overhead bytes
	// for each, they take at most limit bytes. See [TransmitLimitedQueue].
	GetBroadcasts(overhead, limit int) [][]byte
	// LocalState returns the program's state for a push/pull, of at most 20 MiB.
	LocalState(join bool) []byte
	// MergeRemoteState gets the LocalState of the other member, unless that is empty.
	MergeRemoteState(buf []byte, join bool)
}

// An EventDelegate learns of changes of members, this one included, one at a time and in order. It must
// not change the node. If it falls behind by 16,384 events, it gets the net change of the later ones.
type EventDelegate interface {
	NotifyJoin(*Node)
	NotifyLeave(*Node)  // the member left or is dead; the node is that of its last join or update
	NotifyUpdate(*Node) // its metadata changed; another member has a new node
}

// An AliveDelegate chooses the members.
type AliveDelegate interface {
	// NotifyAlive gets a member that is new, back or changed, and this one. With an error the message is ignored.
	// It is called one at a time. A push/pull that waits 10 s for its turn fails, and so does a Join from here.
	NotifyAlive(peer *Node) error
}

// A ConflictDelegate learns that two addresses claim one name.
type ConflictDelegate interface {
	NotifyConflict(existing, other *Node)
}

// A MergeDelegate can refuse a join, on either side. It is not asked in a periodic push/pull.
type MergeDelegate interface {
	// NotifyMerge gets the list of the other member. With an error nothing is merged.
	NotifyMerge(peers []*Node) error
}

// A PingDelegate takes part in direct probes by datagram.
type PingDelegate interface {
	// AckPayload returns bytes for an ack. After a quarter of ProbeTimeout the ack is sent without them.
	AckPayload() []byte
	// NotifyPingComplete gets the round trip of a probe, and the payload of its ack.
	NotifyPingComplete(other *Node, rtt time.Duration, payload []byte)
}

// A NodeSelectionDelegate chooses the receivers of gossip and the partners of periodic push/pulls, for
// example to keep traffic in a zone. It is not asked about probes or joins. It comes from Grafana's fork.
type NodeSelectionDelegate interface {
	// SelectNodes gets all members, also this one and the recently dead. It is called for each round,
	// concurrently, and the round waits for it. The member first is a receiver, in the pool or not, and the
	// others are drawn from the pool. Only active members get gossip, and only alive ones a push/pull.
	SelectNodes(all []*NodeState) (pool []*NodeState, first *NodeState)
}

// A NodeEventType says which method of [EventDelegate] an event stands for.
type NodeEventType int

// The types of events.
const (
	NodeJoin NodeEventType = iota
	NodeLeave
	NodeUpdate
)

// A NodeEvent is a change of a member.
type NodeEvent struct {
	Event NodeEventType
	Node  *Node
}

// A ChannelEventDelegate is an [EventDelegate] that sends to a channel. It waits while that is full.
type ChannelEventDelegate struct {
	Ch chan<- NodeEvent
}

// NotifyJoin sends a [NodeJoin] with a copy of the node.
func (c *ChannelEventDelegate) NotifyJoin(n *Node) { c.Ch <- NodeEvent{NodeJoin, new(*n)} }

// NotifyLeave sends a [NodeLeave] with a copy of the node.
func (c *ChannelEventDelegate) NotifyLeave(n *Node) { c.Ch <- NodeEvent{NodeLeave, new(*n)} }

// NotifyUpdate sends a [NodeUpdate] with a copy of the node.
func (c *ChannelEventDelegate) NotifyUpdate(n *Node) { c.Ch <- NodeEvent{NodeUpdate, new(*n)} }
