package delivery

import (
	"bytes"
	crand "crypto/rand"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// receiverOn returns the service of a member whose inbox has room for two broadcasts.
func receiverOn(t testing.TB, n int, wire loop.Wire) *Service {
	return NewService(Config{Loop: parttest.NewLoop(t, wire, parttest.ScatteredID(n)), InboxSize: 2})
}

// newBroadcast returns an item as release 0.2 makes it.
func newBroadcast(origin swim.ID, payload []byte) []byte {
	head := [broadcastHead]byte{broadcastItem}
	crand.Read(head[1:])
	return append(link.AppendID(head[:], origin), payload...)
}

func FuzzBroadcast(f *testing.F) {
	f.Add(newBroadcast(parttest.ScatteredID(1), []byte("payload")))
	f.Add([]byte{broadcastItem})
	f.Fuzz(func(t *testing.T, item []byte) {
		origin, payload, ok := readBroadcast(item)
		if !ok {
			return
		}
		if from, again, ok := readBroadcast(newBroadcast(origin, payload)); !ok || from != origin || !bytes.Equal(again, payload) {
			t.Errorf("%q of %v becomes %q of %v", payload, origin, again, from)
		}
	})
}

func TestBroadcastsBeyondTheQueueAreCounted(t *testing.T) {
	receiver := receiverOn(t, 2, loop.Compact)
	receiver.queues.plain.wanted.Store(true)
	for range 5 {
		if _, spread, _ := receiver.HandleGossip(newBroadcast(parttest.ScatteredID(1), nil), parttest.ScatteredID(3)); !spread {
			t.Error("a slow owner must not keep others from hearing it")
		}
	}
	if _, got := receiver.queues.plain.lost(); got != 3 {
		t.Errorf("%d lost, want 3", got)
	}
}

// A broadcast in the name of a member, true or not, blocks no other one.
// Beside a member of release 0.2, a broadcast arrives in a call and also by gossip, in either
// order.
func TestEachBroadcastIsDeliveredOnce(t *testing.T) {
	var item []byte
	sender := broadcasts{maxItem: 100, add: func(_ string, added []byte) error {
		item = added
		return nil
	}}
	assert.Must(t, sender.send(parttest.ScatteredID(1), "", []byte("once")))
	for _, isGossipFirst := range []bool{false, true} {
		d := receiverOn(t, 2, loop.Compact)
		for _, isGossip := range []bool{isGossipFirst, !isGossipFirst} {
			if !isGossip {
				assert.Equal(t, "the call is taken", d.BroadcastReceiver("")(item), true)
				continue
			}
			_, spread, err := d.HandleGossip(item, parttest.ScatteredID(3))
			assert.Must(t, err)
			assert.Equal(t, "the gossip is passed on", spread, true)
		}
		assert.Equal(t, "broadcasts that wait", len(d.queues.plain.broadcasts), 1)
		got, _ := d.queues.plain.first()
		assert.Equal(t, "payload", string(got.Payload), "once")
		assert.Equal(t, "sender", got.From, parttest.ScatteredID(1))
	}
}

func TestBroadcastOfRelease02IsDeliveredOnce(t *testing.T) {
	d := receiverOn(t, 2, loop.Compact)
	first, second := newBroadcast(parttest.ScatteredID(1), []byte("same")), newBroadcast(parttest.ScatteredID(1), []byte("same"))
	for _, step := range []struct {
		what    string
		item    []byte
		spread  bool
		waiting int
	}{{"ours", newBroadcast(parttest.ScatteredID(2), nil), true, 0}, {"new", first, true, 1}, {"again", first, false, 1}, {"another", second, true, 2}} {
		_, spread, err := d.HandleGossip(step.item, parttest.ScatteredID(3))
		if spread != step.spread || err != nil || len(d.queues.plain.broadcasts) != step.waiting {
			t.Errorf("%s: spread %v, %d wait, %v", step.what, spread, len(d.queues.plain.broadcasts), err)
		}
	}
	if got, _ := d.queues.plain.first(); string(got.Payload) != "same" || got.From != parttest.ScatteredID(1) {
		t.Errorf("delivered %+v", got)
	}
}

func TestBroadcastOnFocasWireIsOfItsSender(t *testing.T) {
	d := receiverOn(t, 2, loop.Foca)
	for _, step := range []struct {
		item   string
		from   int
		spread bool
	}{{"theirs", 1, true}, {"theirs", 3, false}, {"ours", 2, true}, {"ours", 3, false}} {
		_, spread, err := d.HandleGossip([]byte(step.item), parttest.ScatteredID(step.from))
		if err != nil || spread != step.spread || len(d.queues.plain.broadcasts) != 1 {
			t.Errorf("%q from %d: spread %v, %d wait, %v", step.item, step.from, spread, len(d.queues.plain.broadcasts), err)
		}
	}
	if got, _ := d.queues.plain.first(); got.From != parttest.ScatteredID(1) || string(got.Payload) != "theirs" {
		t.Errorf("delivered %+v", got)
	}
}
