package selkie

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// This file has the methods for keys.

// Keys returns the status of every key that this node has or an active member has announced, sorted by
// ID. Members announce the IDs of their keys, never the keys.
func (n *Node) Keys() []KeyStatus {
	known := make(map[KeyID]KeyStatus)
	var peers []Member
	err := n.loop.Do(func() {
		peers = n.publisher.peers()
		if box := n.datagrams.Box(); box != nil {
			for i, use := range box.Keys() {
				known[use.ID] = KeyStatus{Held: true, Primary: i == 0, Heard: timeOf(swim.Instant(use.Heard), time.Now(), n.loop.Clock())}
			}
		}
	})
	if err != nil {
		return nil
	}
	return keyStatuses(known, peers)
}

// ReloadKeys replaces the keys. The first one encrypts from now on, and packets under any of them are
// accepted. No member is cut off if the keys of a cluster change in the order that docs/operations.md
// gives. An error wraps sealed.ErrKey; then nothing has changed. A node that started without keys
// cannot get any.
func (n *Node) ReloadKeys(keys ...Key) error {
	return n.loop.DoErr(func() error {
		box := n.datagrams.Box()
		if box == nil {
			return fmt.Errorf("selkie: %w: the node started without keys", sealed.ErrKey)
		}
		if err := box.Reload(keys); err != nil {
			return fmt.Errorf("selkie: %w", err)
		}
		n.credentials.SetKeys(keys)
		if n.streams != nil {
			n.streams.SetSecrets(box.Streams())
		}
		if err := n.shared.SetKeys(n.credentials.Keys()); err != nil {
			n.log.Error("the other members do not learn of our keys", "error", err)
		}
		return nil
	})
}
