package selkie

import (
	"context"
	"iter"
	"net/netip"

	"github.com/selkie-go/selkie/swim"
)

// This file has the methods that read the members, and those that change our tags.

// Members returns all known members sorted by address, this node included. Members that are down
// or have left stay until they are forgotten. It is a snapshot, the same for every range over it,
// and takes no lock.
func (n *Node) Members() iter.Seq[Member] { return n.members.view().all() }

// Member returns the member at an address, or the last one that was there. It takes no lock.
func (n *Node) Member(at netip.AddrPort) (Member, bool) {
	id, err := swim.NewID(at, 0)
	if err != nil {
		return Member{}, false
	}
	return n.members.view().find(id.Addr())
}

// MemberNamed returns the member with a name. Of several, an active one comes first, and then the one
// with the lower address. It takes no lock, and looks at all members.
func (n *Node) MemberNamed(name string) (named Member, ok bool) {
	for m := range n.members.view().all() {
		if m.Name() == name && (!ok || m.State.Active() && !named.State.Active()) {
			named, ok = m, true
		}
	}
	return named, ok
}

// Self returns this node as the other members see it.
func (n *Node) Self() Member { return n.members.view().self }

// Watch returns the events from the moment it is ranged over: first an [EventSnapshot], then every
// change in order. It never delays the node. A watcher that falls more than [Config.EventBuffer]
// events behind gets a new snapshot instead of them.
//
// The events add up to [Node.Members]: start with the members of a snapshot, store the member of each
// event under its address, and delete it after [EventForgotten].
//
// The sequence ends with ctx, and when the node is closed.
func (n *Node) Watch(ctx context.Context) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		w := n.members.subscribe()
		defer n.members.unsubscribe(w)
		var batch []Event
		watch(ctx, n.loop.Env, w.wake, func() []Event {
			batch = n.members.take(w, batch)
			return batch
		}, yield)
	}
}

// Forget removes a member that is down or has left from [Node.Members], with an [EventForgotten]. It
// fails for any other member. The member is listed again if it returns.
//
// Only the list of this node changes, until the node is closed. The protocol keeps its record until
// [swim.Config.ForgetAfter], so that old gossip cannot bring the member back. [Node.Stats] counts
// that record.
func (n *Node) Forget(id ID) error {
	return n.loop.DoErr(func() error { return n.publisher.forget(id) })
}

// SetTags replaces our tags. The other members learn them within a second. An error wraps
// [swim.ErrTooBig] if name and tags together are larger than [MaxMetadata]; then nothing has
// changed. With [WireFoca], which has no metadata, it is errors.ErrUnsupported.
//
// It never undoes [Node.Offer] or [Node.Drain]. Tags can be read from [Node.Self] and written back:
// copies of the current offers change nothing, and neither does that of the latest drain with its
// weight of 0. Any other new tag of a service is an error after the first Offer, and any other tag
// of a drain after the first Drain.
func (n *Node) SetTags(tags map[string]string) error {
	return n.shared.SetTags(tags)
}

// SetTag sets one of our tags, and leaves the others. The errors are those of [Node.SetTags],
// also for a copy of an offer or a drain. A weight that is set during a drain counts from its end.
func (n *Node) SetTag(key, value string) error {
	return n.shared.SetTag(key, value)
}
