package delivery

import (
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
)

func wantedQueue() *Inbox {
	w := newWaitingMessages(10)
	w.wanted.Store(true)
	return w
}

func TestMessagesAndBroadcastsAreReceivedInOrder(t *testing.T) {
	w := wantedQueue()
	kinds := []Kind{KindDirect, KindBroadcast, KindRequest, KindBroadcast}
	for _, kind := range kinds {
		w.add(Message{Kind: kind, From: parttest.Ann, Payload: []byte("a")})
		assert.Must(t, w.check())
	}
	for _, kind := range kinds {
		m, _ := w.first()
		assert.Equal(t, "kind", m.Kind, kind)
		assert.Must(t, w.check())
	}
}

func TestSenderIsRefusedBeyondHalfOfTheBytes(t *testing.T) {
	w := wantedQueue()
	w.add(Message{From: parttest.Ann, Payload: make([]byte, maxWaitingBytes/2)})
	assert.Equal(t, "at half", w.add(Message{From: parttest.Ann, Payload: []byte{1}}), outcomeTaken)
	assert.Equal(t, "beyond half", w.add(Message{From: parttest.Ann}), outcomeFull)
	assert.Equal(t, "another sender", w.add(Message{From: parttest.Ben}), outcomeTaken)
}

func TestReceiverPassesItsSignalOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := wantedQueue()
		w.add(Message{})
		w.add(Message{})
		<-w.more
		w.next(parttest.ExpiredContext(t).Done(), nil)
		assert.Equal(t, "signals after a receiver gave up", len(w.more), 1)
		<-w.more
		w.first()
		assert.Equal(t, "signals while a message is left", len(w.more), 1)
		<-w.more
		w.first()
		assert.Equal(t, "signals of an empty queue", len(w.more), 0)
	})
}
