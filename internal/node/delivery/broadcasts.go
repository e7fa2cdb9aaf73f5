package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// broadcasts turns the application's payloads into items, and the items of other members into
// messages.
type broadcasts struct {
	add     func(topic string, item []byte) error
	queues  *queues
	wire    loop.Wire
	maxItem int // An item of gossip has at most this many bytes.
	count   atomic.Uint32
	seen    foca.Seen // seen has the items that gossip has brought. Only the loop uses it.
}

// The item of a broadcast is
//
//	broadcastItem | tag 8 | origin | payload
//
// Gossip delivers an item many times, and duplicates are recognised by content. Release 0.2 uses a
// random tag, and this release uses confirmedTag plus a counter. Items with confirmedTag are
// delivered by RPC, and gossiped only for older members.
const (
	broadcastItem = 1 // changes of maps have another first byte
	broadcastHead = 1 + 8
	confirmedTag  = "\xffcall"
)

var errBroadcast = errors.New("selkie: not a broadcast of a node")

func (b *broadcasts) send(self swim.ID, topic string, payload []byte) error {
	count := b.count.Add(1)
	item := append([]byte{broadcastItem}, confirmedTag...)
	item = link.AppendID(append(item, byte(count>>16), byte(count>>8), byte(count)), self)
	if most := b.maxItem - len(item); len(payload) > most {
		return &link.SizeError{What: "the broadcast has", Size: len(payload), Limit: most}
	}
	err := b.add(topic, append(item, payload...))
	if errors.Is(err, swim.ErrFull) {
		return fmt.Errorf("selkie: %w", err)
	}
	return err
}

// readBroadcast reads an item. The payload points into it.
func readBroadcast(item []byte) (origin swim.ID, payload []byte, ok bool) {
	if len(item) < broadcastHead || item[0] != broadcastItem {
		return origin, nil, false
	}
	return link.ReadID(item[broadcastHead:])
}

// BroadcastReceiver returns a function that queues the broadcast items of a topic, and reports
// false if the sender has to try again. It returns nil if the topic has no inbox.
func (d *Service) BroadcastReceiver(topic string) func(item []byte) bool {
	waiting := d.queues.find(topic)
	if waiting == nil {
		return nil
	}
	return func(item []byte) bool {
		origin, payload, ok := readBroadcast(item)
		if !ok || len(item) > link.MaxDatagram {
			return true
		}
		return waiting.offer(Message{Kind: KindBroadcast, From: origin, Payload: bytes.Clone(payload)})
	}
}

// HandleGossip handles a broadcast that came by gossip, as [swim.BroadcastHandler] does. On foca's
// wire the item has no origin, so its sender counts as the origin. The loop calls HandleGossip.
func (d *Service) HandleGossip(item []byte, sender swim.ID) (swim.Key, bool, error) {
	b := &d.broadcasts
	self := d.core.Self().ID
	origin, payload, ok := sender, item, true
	if !b.wire.Foreign() {
		origin, payload, ok = readBroadcast(item)
	}
	if !ok {
		return swim.Key{}, false, errBroadcast
	}
	isConfirmed := !b.wire.Foreign() && bytes.HasPrefix(item[1:], []byte(confirmedTag))
	if isConfirmed && sender == self {
		b.seen.Forget(item) // An earlier copy may have found no room.
	}
	key, isNew := b.seen.Add(item, d.env.Clock())
	if isNew && !isConfirmed && origin.Addr() != self.Addr() {
		b.queues.plain.add(Message{Kind: KindBroadcast, From: origin, Payload: bytes.Clone(payload)})
	}
	return key, isNew, nil
}

// Broadcast sends a payload to the inboxes of a topic at all other members. self is our identity.
func (d *Service) Broadcast(self swim.ID, topic string, payload []byte) error {
	if !d.broadcasts.wire.Foreign() {
		return d.broadcasts.send(self, topic, payload)
	}
	l := d.cfg.Loop
	return l.DoErr(func() error {
		if err := d.cfg.Self.Refusal(); err != nil {
			return err
		}
		if _, err := l.Core().AddBroadcast(payload, l.Outbox()); err != nil {
			d.broadcasts.seen.Forget(payload) // The caller may try again.
			return fmt.Errorf("selkie: %w", err)
		}
		return nil
	})
}
