package selkie

import (
	"github.com/selkie-go/selkie/swim"
)

// payloads is the [swim.StateHandler] of the core: it passes each payload to its part.
type payloads struct{ node *Node }

var _ swim.StateHandler[ID] = payloads{}

// Receive implements [swim.BroadcastHandler].
func (p payloads) Receive(item []byte, sender ID) (swim.Key, bool, error) {
	return p.node.deliveries.HandleGossip(item, sender)
}

// Wants implements [swim.BroadcastHandler]. Every member passes payloads on.
func (payloads) Wants(swim.Member[ID]) bool { return true }

// Digest implements [swim.StateHandler]. While writes are queued for lack of bandwidth, the map
// replicas differ for a known reason, and a repair would only send the same entries again. So
// packets carry no digest then, and other members' digests are ignored.
func (p payloads) Digest() uint64 {
	if p.node.client.Budget().HasBacklog() {
		return 0
	}
	return p.node.replicated.Status().Digest(p.node.now())
}

// Compare implements [swim.StateHandler].
func (p payloads) Compare(digest uint64, _ int) []byte {
	if n := p.node; !n.wire.Foreign() && !n.client.Budget().HasBacklog() {
		n.replicated.Compare(n.sender, digest)
	}
	return nil
}

// Exchange implements [swim.StateHandler].
func (p payloads) Exchange(item []byte, from ID, room int) ([][]byte, error) {
	return p.node.metadata.Exchange(item, from, room)
}
