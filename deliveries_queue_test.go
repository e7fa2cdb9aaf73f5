package selkie

import (
	"testing"
	"testing/synctest"
)

func wantedQueue() *waitingMessages {
	w := newWaitingMessages(10)
	w.wanted.Store(true)
	return w
}

func TestMessagesAndBroadcastsAreReceivedInOrder(t *testing.T) {
	w := wantedQueue()
	kinds := []MessageKind{KindDirect, KindBroadcast, KindRequest, KindBroadcast}
	for _, kind := range kinds {
		w.add(Message{Kind: kind, From: ann, Payload: []byte("a")})
		must(t, w.check())
	}
	for _, kind := range kinds {
		m, _ := w.first()
		equal(t, "kind", m.Kind, kind)
		must(t, w.check())
	}
}

func TestSenderIsRefusedBeyondHalfOfTheBytes(t *testing.T) {
	w := wantedQueue()
	w.add(Message{From: ann, Payload: make([]byte, maxWaitingBytes/2)})
	equal(t, "at half", w.add(Message{From: ann, Payload: []byte{1}}), outcomeTaken)
	equal(t, "beyond half", w.add(Message{From: ann}), outcomeFull)
	equal(t, "another sender", w.add(Message{From: ben}), outcomeTaken)
}

func TestReceiverPassesItsSignalOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := wantedQueue()
		w.add(Message{})
		w.add(Message{})
		<-w.more
		w.next(expired(t).Done(), nil)
		equal(t, "signals after a receiver gave up", len(w.more), 1)
		<-w.more
		w.first()
		equal(t, "signals while a message is left", len(w.more), 1)
		<-w.more
		w.first()
		equal(t, "signals of an empty queue", len(w.more), 0)
	})
}
