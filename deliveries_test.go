package selkie

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/transport/mem"
)

func someID(t testing.TB, n int) ID {
	t.Helper()
	return memberAt(n).ID
}

func TestBroadcastsBeyondTheQueueAreCounted(t *testing.T) {
	receiver := handlerFor(t, 2, WireCompact)
	receiver.waiting.wanted.Store(true)
	for range 5 {
		if _, spread, _ := receiver.Receive(newBroadcast(someID(t, 1), nil), someID(t, 3)); !spread {
			t.Error("a slow owner must not keep others from hearing it")
		}
	}
	if _, got := receiver.waiting.lost(); got != 3 {
		t.Errorf("%d lost, want 3", got)
	}
}

// Large payloads wait for their packets: a hundred take half a minute.
func TestManyBroadcastsAtOnceReachEverybody(t *testing.T) {
	for size, bytes := range map[int]int{2: 60, 3: 60, 6: 1000, 12: 60, 30: 60} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			network.Latency = time.Millisecond
			var got atomic.Int64
			var nodes []*Node
			for i := range size {
				nodes = append(nodes, receive(start(t, network, addr(i), seeds(addr(0))), func(Message) { got.Add(1) }))
			}
			time.Sleep(10 * time.Second)
			const bursts, most = 5, 100
			for burst := range int64(bursts) {
				for range most {
					if err := nodes[0].Broadcast(make([]byte, bytes)); err != nil {
						t.Fatal(err)
					}
				}
				want := (burst + 1) * most * int64(size-1)
				for range 120 {
					if got.Load() < want {
						time.Sleep(time.Second)
					}
				}
				if got.Load() != want {
					t.Errorf("%d members: %d of %d arrived", size, got.Load(), want)
				}
			}
		})
	}
}

func handlerFor(t testing.TB, n int, wire Wire) *deliveries {
	l := loopOf(t, someID(t, n))
	l.wire = wire
	return newDeliveries(&requests{loop: l}, Config{EventBuffer: 2})
}

// A broadcast in the name of a member, true or not, blocks no other one.
func TestEachBroadcastIsDeliveredOnce(t *testing.T) {
	d := handlerFor(t, 2, WireCompact)
	first, second := newBroadcast(someID(t, 1), []byte("same")), newBroadcast(someID(t, 1), []byte("same"))
	for _, step := range []struct {
		what    string
		item    []byte
		spread  bool
		waiting int
	}{{"ours", newBroadcast(someID(t, 2), nil), true, 0}, {"new", first, true, 1}, {"again", first, false, 1}, {"another", second, true, 2}} {
		_, spread, err := d.Receive(step.item, someID(t, 3))
		if spread != step.spread || err != nil || len(d.waiting.broadcasts) != step.waiting {
			t.Errorf("%s: spread %v, %d wait, %v", step.what, spread, len(d.waiting.broadcasts), err)
		}
	}
	if got, _ := d.waiting.first(); string(got.Payload) != "same" || got.From != someID(t, 1) {
		t.Errorf("delivered %+v", got)
	}
}

func TestBroadcastOnFocasWireIsOfItsSender(t *testing.T) {
	d := handlerFor(t, 2, WireFoca)
	for _, step := range []struct {
		item   string
		from   int
		spread bool
	}{{"theirs", 1, true}, {"theirs", 3, false}, {"ours", 2, true}, {"ours", 3, false}} {
		_, spread, err := d.Receive([]byte(step.item), someID(t, step.from))
		if err != nil || spread != step.spread || len(d.waiting.broadcasts) != 1 {
			t.Errorf("%q from %d: spread %v, %d wait, %v", step.item, step.from, spread, len(d.waiting.broadcasts), err)
		}
	}
	if got, _ := d.waiting.first(); got.From != someID(t, 1) || string(got.Payload) != "theirs" {
		t.Errorf("delivered %+v", got)
	}
}

func FuzzBroadcast(f *testing.F) {
	f.Add(newBroadcast(someID(f, 1), []byte("payload")))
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

func idleDeliveries(t *testing.T) (*deliveries, *tap) {
	r, p := idleRequests(t)
	d := newDeliveries(r, Config{}.withDefaults())
	d.waiting.wanted.Store(true)
	t.Cleanup(func() { must(t, errors.Join(d.history.check(), d.waiting.check())) })
	return d, p
}

func outcomeOf(number uint64, o outcome) []byte { return appendOutcome(number, o, nil, anyRoom) }

func TestEachCopyOfAMessageGetsItsOutcome(t *testing.T) {
	d, p := idleDeliveries(t)
	for _, step := range []struct {
		name   string
		kind   messageKind
		number uint64
		room   int
		want   []byte
	}{
		{"message", messagePayload, 1, 100, outcomeOf(1, outcomeTaken)},
		{"question in a datagram", messageQuestion, 2, 100, nil},
		{"its second copy", messageQuestion, 2, 100, outcomeOf(2, outcomeWaits)},
		{"question on a stream", messageQuestion, 3, anyRoom, outcomeOf(3, outcomeWaits)},
		{"query for an unknown question", messageAgain, 4, 100, outcomeOf(4, outcomeForgotten)},
	} {
		got, err := d.accept(step.kind, ann, step.number, appendAge(nil, 0), step.room)
		must(t, errors.Join(err, d.history.check(), d.waiting.check()))
		equal(t, step.name, got, step.want)
	}
	d.answer(ann, 2, []byte("a"))
	equal(t, "answer", p.messages(), []message{{messageDone, me, ann, append(outcomeOf(2, outcomeAnswered), 'a')}})
}

func TestOpenQuestionsDoNotBlockMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := idleDeliveries(t)
		for i := range uint64(maxPast) {
			d.history.add(messageNumber{number: i}, outcomeWaits, nil)
		}
		equal(t, "question", d.take(messageQuestion, ann, 1, nil), outcomeFull)
		equal(t, "message", d.take(messagePayload, ann, 2, nil), outcomeTaken)
	})
}

func TestPayloadsAreSortedByTheirFirstByteOnlyOnOurWire(t *testing.T) {
	d, _ := idleDeliveries(t)
	p := payloads{d, newShared(d.loop, nil, nil, nil)}
	unknown := newBroadcast(ann, nil)
	unknown[0]++
	_, _, err := p.Receive(unknown, ann)
	wantError(t, "unknown kind", err, errBroadcast)
	d.wire = WireFoca
	p.Receive(replica.WantAll(), ann)
	m, _ := d.waiting.first()
	equal(t, "payload on foca's wire", m.Payload, replica.WantAll())
}

func TestMalformedAnswersAreRefused(t *testing.T) {
	for _, b := range [][]byte{nil, {answerRefused + 1}} {
		_, err := readAnswer(ann, b)
		wantError(t, fmt.Sprint(b), err, errMessage)
	}
}
