package delivery

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// receipts tell members which of our requests have ended, with or without an answer. They are sent
// once: a member that misses one notices that we no longer ask.
type receipts struct {
	env    *loop.Env
	client *peer.Client
	mu     sync.Mutex
	unsent map[swim.ID][]byte
}

// receiptDelay is how long receipts are collected for one datagram.
const receiptDelay = 2 * time.Millisecond

func (r *receipts) add(to swim.ID, number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unsent == nil {
		r.unsent = make(map[swim.ID][]byte)
		time.AfterFunc(receiptDelay, func() { _ = r.env.Do(r.send) }) // Do fails only after Close.
	}
	r.unsent[to] = binary.BigEndian.AppendUint64(r.unsent[to], number)
}

func (r *receipts) send() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for to, numbers := range r.unsent {
		for some := range slices.Chunk(numbers, max(r.client.MaxBody()/8, 1)*8) {
			r.client.Send(link.KindReceipt, to, some)
		}
	}
	r.unsent = nil
}

// TakeReceipts ends the requests that a message lists. The loop calls it.
func (d *Service) TakeReceipts(m link.Message) error {
	if len(m.Body)%8 != 0 {
		return link.ErrMessage
	}
	for number := range slices.Chunk(m.Body, 8) {
		d.history.end(messageNumber{m.From.Addr(), binary.BigEndian.Uint64(number)})
	}
	return nil
}

// HandOver waits until every caller that is still polling has received its answer.
func (d *Service) HandOver(ctx context.Context) error {
	for {
		var owes bool
		var again wakeUp
		err := d.env.Do(func() {
			again = d.history.wakeUpAt(d.history.quietAt()) // This comes first, because a download may end on another goroutine.
			owes = d.history.owes()
			d.hasHandedOver = !owes
		})
		if err != nil || !owes {
			return err
		}
		if err := again.wait(ctx); err != nil {
			return fmt.Errorf("answers to requests: %w", err)
		}
	}
}
