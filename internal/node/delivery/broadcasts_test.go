package delivery

import (
	"bytes"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// receiverOn returns the service of a member whose inbox has room for two broadcasts.
func receiverOn(t testing.TB, n int, wire loop.Wire) *Service {
	return NewService(Config{Loop: parttest.NewLoop(t, wire, parttest.ScatteredID(n)), InboxSize: 2})
}

func newBroadcast(origin swim.ID, payload []byte) []byte {
	return append(link.AppendID([]byte(broadcastHead), origin), payload...)
}

func FuzzBroadcast(f *testing.F) {
	f.Add(newBroadcast(parttest.ScatteredID(1), []byte("payload")))
	f.Add([]byte(broadcastHead))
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
	receiver := receiverOn(t, 2, loop.Foca)
	receiver.queues.plain.wanted.Store(true)
	for i := range byte(5) {
		if _, spread, _ := receiver.HandleGossip([]byte{i}, parttest.ScatteredID(3)); !spread {
			t.Error("a slow owner must not keep others from hearing it")
		}
	}
	if _, got := receiver.queues.plain.lost(); got != 3 {
		t.Errorf("%d lost, want 3", got)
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
