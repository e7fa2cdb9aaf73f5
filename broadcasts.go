package selkie

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/selkie-go/selkie/swim"
)

// Broadcast sends a payload to all members. Each one gets it once, usually within a second, but
// there is no guarantee: a member that cannot be reached misses it. The latest value of something
// belongs into a [Map], which such a member gets later.
//
// The error wraps [swim.ErrTooBig] if the payload does not fit into a packet, and [swim.ErrFull] if
// too many payloads are on their way.
//
// With [WireFoca], a payload with the same content as another one of the last ten minutes is not
// sent, and an empty payload is [swim.ErrEmpty].
func (n *Node) Broadcast(payload []byte) error {
	return n.try(func() error {
		item := payload
		if !n.wire.Foreign() {
			item = newBroadcast(n.core.Self().ID, payload)
		}
		if _, err := n.core.AddBroadcast(item, n.out); err != nil {
			n.deliveries.seen.Forget(item) // it may be tried again
			return fmt.Errorf("selkie: %w", err)
		}
		return nil
	})
}

// A broadcast arrives many times, and is recognised by its content. On our own wire that is
//
//	broadcastItem | random 8 | origin | payload
//
// It has no number that a liar could use up, and does not depend on a clock.
const (
	broadcastItem = 1 // changes of maps have another first byte
	broadcastHead = 1 + 8
)

var errBroadcast = errors.New("selkie: not a broadcast of a node")

func newBroadcast(origin ID, payload []byte) []byte {
	head := [broadcastHead]byte{broadcastItem}
	random(head[1:])
	return append(appendID(head[:], origin), payload...)
}

// readBroadcast reads what newBroadcast wrote. The payload points into the item.
func readBroadcast(item []byte) (origin ID, payload []byte, ok bool) {
	if len(item) < broadcastHead || item[0] != broadcastItem {
		return origin, nil, false
	}
	return readID(item[broadcastHead:])
}

// Receive handles the broadcast of an owner, as [swim.BroadcastHandler]. On foca's wire it has no origin,
// and counts as one of the member that passed it on.
func (d *deliveries) Receive(item []byte, sender ID) (swim.Key, bool, error) {
	origin, payload, ok := sender, item, true
	if !d.wire.Foreign() {
		origin, payload, ok = readBroadcast(item)
	}
	if !ok {
		return swim.Key{}, false, errBroadcast
	}
	key, isNew := d.seen.Add(item, d.clock())
	if isNew && origin.Addr() != d.core.Self().ID.Addr() {
		d.waiting.add(Message{Kind: KindBroadcast, From: origin, Payload: bytes.Clone(payload)})
	}
	return key, isNew, nil
}

// Wants implements [swim.BroadcastHandler]. Every member passes payloads on.
func (d *deliveries) Wants(swim.Member[swim.ID]) bool { return true }
