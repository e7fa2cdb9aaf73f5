package swim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A picky handler does not want some members to get payloads.
type picky struct {
	testNode
	not string
}

func (p *picky) Wants(to Member[who]) bool { return to.ID.name != p.not }

func newPicky(not string) *picky { return &picky{testNode{values: map[string]uint64{}}, not} }

// Rule 5.5: without a handler payloads are refused, both ways.
func TestPayloadsNeedAHandler(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	c.wantError("adding", ErrNoHandler, func() error { _, err := c.AddBroadcast([]byte("x=1"), c.out); return err })
	data := c.encode(&Packet[who]{Header: Header[who]{Src: who{"b", 1}, Dst: who{"a", 1}, Message: MessageBroadcast}, Payloads: [][]byte{[]byte("x=1")}})
	if err := c.HandleData(data, c.out); err != DropNoHandler {
		t.Error(err)
	}
	c.wantQuiet("received")
	if err := c.Broadcast(c.out); err != nil {
		t.Error(err)
	}
	c.wantQuiet("nothing to send")
}

// Rules 5.5 and 5.6: one payload a name, the highest version.
func TestHigherVersionReplacesALowerOne(t *testing.T) {
	var q payloads
	for _, test := range []struct {
		key  Key
		took bool
		left int
	}{
		{Key{"x", 2}, true, 1}, {Key{"x", 2}, false, 1}, {Key{"x", 1}, false, 1},
		{Key{"y", 1}, true, 2}, {Key{"x", 3}, true, 2},
	} {
		took, err := q.add([]byte("data"), test.key, false, 10, 4)
		if err != nil || took != test.took || len(q.items) != test.left {
			t.Errorf("%v: took %v, %d queued, %v", test.key, took, len(q.items), err)
		}
	}
}

// Rule 5.6: a payload that was sent often enough makes room for another, and no other
// does.
func TestPayloadsSentOftenEnoughMakeRoom(t *testing.T) {
	var q payloads
	for i := range 3 {
		if _, err := q.add([]byte("data"), Key{fmt.Sprint(i), 1}, false, 3, 4); err != nil {
			t.Fatal(err)
		}
	}
	for sent := range 4 {
		if _, err := q.add([]byte("data"), Key{"new", 1}, false, 3, 4); err != ErrFull {
			t.Errorf("none was told more than %d times: %v", sent, err)
		}
		q.markSent([]bool{true, true, true}, uint32(sent), 10, 9)
	}
	if took, err := q.add([]byte("data"), Key{"new", 1}, false, 3, 4); !took || err != nil || len(q.items) != 3 {
		t.Errorf("took %v, %v, %d queued", took, err, len(q.items))
	}
}

// Rule 5.6: gossip sends a payload to no member again before all have it.
func TestGossipRepeatsNoPayload(t *testing.T) {
	c := newTestCoreOf(t, Config{Gossip: Task{Every: Off, Num: 1}}, who{"a", 1}, newPicky(""), "b", "c", "d")
	if _, err := c.AddBroadcast([]byte("x=1"), c.out); err != nil {
		t.Error(err)
	}
	c.out.Reset()
	sent := make(map[string]int)
	for len(sent) < 3 {
		if err := c.Gossip(c.out); err != nil {
			t.Fatal(err)
		}
		for _, d := range c.out.Packets {
			var p Packet[who]
			if err := names.Parse(d.Data, &p); err != nil {
				t.Fatal(err)
			}
			if sent[d.To.name] += len(p.Payloads); sent[d.To.name] > 1 {
				t.Fatalf("told %v", sent)
			}
		}
		c.out.Reset()
		if len(c.Core.queue.payloads.items) == 0 {
			break // by chance
		}
	}
}

// Rule 5.5: the item is copied, and replaced whatever was sent of it, with a
// full budget.
func TestReplacedPayloadHasItsFullBudgetAgain(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, newPicky(""), "b")
	item := []byte("x=1")
	if ok, err := c.AddBroadcast(item, c.out); !ok || err != nil {
		t.Error(ok, err)
	}
	copy(item, "q=9")
	for range 3 {
		if err := c.Broadcast(c.out); err != nil {
			t.Error(err)
		}
	}
	if ok, err := c.AddBroadcast([]byte("x=2"), c.out); !ok || err != nil {
		t.Error(ok, err)
	}
	for range 20 {
		if err := c.Broadcast(c.out); err != nil {
			t.Error(err)
		}
	}
	said := ""
	for _, d := range c.out.Packets {
		var p Packet[who]
		if err := names.Parse(d.Data, &p); err != nil {
			t.Error(err)
		}
		for _, item := range p.Payloads {
			said += string(item) + " "
		}
	}
	if said != strings.Repeat("x=1 ", 3)+strings.Repeat("x=2 ", 4+6) {
		t.Errorf("said %q", said)
	}
}

// Rule 5.5: each payload goes to the handler with its sender; an error
// about one keeps the others and the reply, and is returned.
func TestErrorAboutOnePayloadKeepsTheOthers(t *testing.T) {
	h := newPicky("")
	c := newTestCoreOf(t, calm(), who{"a", 1}, h, "b")
	data := c.encode(&Packet[who]{
		Header:   Header[who]{Src: who{"b", 1}, Dst: who{"a", 1}, Message: MessagePing, Number: 1},
		Payloads: [][]byte{[]byte("x=1"), []byte("bad"), []byte("y=2")},
		Updates:  []Update[who]{claim("n", 1, Alive, 0)},
	})
	err := c.HandleData(data, c.out)
	if err == nil || !strings.Contains(err.Error(), "bad") || errors.Is(err, ErrMalformed) {
		t.Errorf("error %v", err)
	}
	if got := fmt.Sprint(h.values); got != "map[x:1 y:2]" {
		t.Errorf("the handler has %v", got)
	}
	if s := c.Stats(); s.HandlerErrors != 1 || s.Broadcasts != 2 {
		t.Errorf("%d errors, %d to spread", s.HandlerErrors, s.Broadcasts)
	}
	c.want("the rest counts", "up n", "-> b ack #1 [n alive 0] +2 payloads")
}

// Rule 5.5: a member that the handler excludes gets updates but no payloads, and
// Broadcast skips it.
func TestExcludedMemberGetsNoPayloads(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, newPicky("b"), "b", "c")
	if _, err := c.AddBroadcast([]byte("x=1"), c.out); err != nil {
		t.Error(err)
	}
	c.enqueue(claim("n", 1, Left, 0))
	ping := Header[who]{Message: MessagePing, Number: 1}
	if err := c.hear("b", ping); err != nil {
		t.Error(err)
	}
	c.want("excluded", "", "-> b ack #1 [n left]")
	if err := c.hear("c", ping); err != nil {
		t.Error(err)
	}
	c.want("not excluded", "", "-> c ack #1 [n left] +1 payloads")
	if err := c.Broadcast(c.out); err != nil {
		t.Error(err)
	}
	c.want("Broadcast", "", "-> c broadcast +1 payloads")
}

// Rule 5.5: Broadcast stops when the backlog is empty.
func TestBroadcastStopsWhenNothingIsLeft(t *testing.T) {
	c := newTestCoreOf(t, Config{Gossip: Task{Every: Off, Num: 4}}, who{"a", 1}, newPicky(""), "b", "c", "d", "e")
	if _, err := c.AddBroadcast([]byte("x=1"), c.out); err != nil {
		t.Error(err)
	}
	c.Core.queue.payloads.items[0].sent, c.Core.queue.payloads.items[0].reachedAll = 4+extraTransmissions-1, true
	if err := c.Broadcast(c.out); err != nil {
		t.Error(err)
	}
	if got := c.sends(); len(got) != 1 {
		t.Errorf("sent %q", got)
	}
	if err := c.Broadcast(c.out); err != nil {
		t.Error(err)
	}
	c.wantQuiet("nothing is left")
}

// Rule 5.5: payloads have their share of packets that updates would fill, and the
// other way round.
func TestPayloadsAndUpdatesShareAPacket(t *testing.T) {
	c := newTestCoreOf(t, Config{MaxPacket: 300, Gossip: Task{Every: Off}}, who{"a", 1}, newPicky(""), "b")
	for i := range 40 {
		c.enqueue(claim(string([]byte{'m', byte('a' + i/10), byte('a' + i%10)}), 1, Left, 0))
	}
	for i := range 40 {
		if _, err := c.AddBroadcast(fmt.Appendf(nil, "%020d=1", i), c.out); err != nil {
			t.Error(err)
		}
	}
	updates, items := 0, 0
	for range 4 {
		if err := c.hear("b", Header[who]{Message: MessagePing, Number: 1}); err != nil {
			t.Error(err)
		}
	}
	for _, d := range c.out.Packets {
		var p Packet[who]
		if err := names.Parse(d.Data, &p); err != nil {
			t.Error(err)
		}
		updates += len(p.Updates)
		items += len(p.Payloads)
	}
	if updates < 20 || items < 5 {
		t.Errorf("%d updates and %d payloads in four packets", updates, items)
	}
}

func TestPayloadsOfOthersDoNotFillTheQueueForOurs(t *testing.T) {
	var q payloads
	for i := range 10 {
		if took, err := q.add([]byte("theirs"), Key{Name: string(rune('a' + i))}, false, 10, 4); !took {
			t.Fatal(err)
		}
	}
	if _, err := q.add([]byte("theirs"), Key{Name: "one more"}, false, 10, 4); err != ErrFull {
		t.Errorf("one more of others: %v", err)
	}
	for i := range 10 {
		if took, err := q.add([]byte("ours"), Key{Name: string(rune('A' + i))}, true, 10, 4); !took {
			t.Fatal(err)
		}
		if got := string(q.items[i].data); got != "ours" {
			t.Errorf("%s is told before ours", got)
		}
	}
	if _, err := q.add([]byte("ours"), Key{Name: "one more"}, true, 10, 4); err != ErrFull {
		t.Errorf("one more of ours: %v", err)
	}
}

// Rule 5.6: where there is time to tell each member, none is missed, however many payloads
// there are at once.
func TestManyPayloadsAtOnceMissNobody(t *testing.T) {
	c := newTestCoreOf(t, Config{Gossip: Task{Every: Off, Num: 3}}, who{"a", 1}, newPicky(""), "b", "c", "d", "e", "f")
	const bursts, most = 20, 100
	got := make(map[string]int)
	for burst := range bursts {
		for i := range most {
			if _, err := c.AddBroadcast(fmt.Appendf(nil, "%0980d=1", burst*most+i), c.out); err != nil {
				t.Fatal(err)
			}
		}
		for len(c.Core.queue.payloads.items) > 0 {
			if err := c.Gossip(c.out); err != nil {
				t.Fatal(err)
			}
			for _, d := range c.out.Packets {
				var p Packet[who]
				if err := names.Parse(d.Data, &p); err != nil {
					t.Fatal(err)
				}
				for _, item := range p.Payloads {
					got[d.To.name+string(item)]++
				}
			}
			c.out.Reset()
		}
	}
	if missed := 5*bursts*most - len(got); missed > 0 {
		t.Errorf("%d of %d were never told", missed, 5*bursts*most)
	}
}

func TestOrderOfPayloads(t *testing.T) {
	var q payloads
	for i, item := range []payload{{sent: 2}, {sent: 0}, {sent: 1, ours: true}, {sent: 0}, {sent: 0, ours: true}} {
		item.data = []byte{'a' + byte(i)}
		q.insert(item)
	}
	equal(t, "order", fmt.Sprintf("%s", q.take(nil, 0, 99, 99, true)), "[e b d c a]")
	q.items = q.items[4:]
	equal(t, "the only one makes room", q.makeRoom(false, 2), true)
}

func TestPayloadWaitsForAllMembersOfASmallCluster(t *testing.T) {
	for members, want := range map[int]int{smallCluster: 4 * MaxTransmissions, smallCluster + 1: 3} {
		q, sent := payloads{items: make([]payload, 1)}, 0
		for ; len(q.items) > 0 && sent < 1000; sent++ {
			q.markSent([]bool{true}, 0, members, 3)
		}
		equal(t, "transmissions to one member", sent, want)
	}
}

func TestPayloadsThatAreLeftOutCountAsFarAsTheyWouldFit(t *testing.T) {
	has := payload{data: []byte("x"), sentTo: slotBit(0)}
	for _, first := range []payload{has, {data: []byte("x")}} {
		q := payloads{items: []payload{first, has}}
		q.take(nil, 0, 1+payloadFrame, 1+payloadFrame, true)
		q.markSent(q.taken, 0, 9, 9)
		equal(t, "transmissions", q.items[0].sent+q.items[1].sent, 1)
	}
}
