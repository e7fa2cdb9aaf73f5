package swim

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Rule 5.1: the priority of an update follows from the change.
func TestPriorityOfChanges(t *testing.T) {
	for _, test := range []struct {
		known, heard string
		want         priority
	}{
		{"b alive 0", "b alive 0 metadata=1", prioMetadata},
		{"b alive 0", "b suspect 0 by c, b suspect 0 by d", prioSuspect},
		{"b alive 0", "b suspect 0 by c, b alive 1", prioRefute},
		{"b suspect 0 by c", "b suspect 0 by d", prioConfirm},
		{"b suspect 0 by c", "b suspect 0 metadata=1", prioSuspect},
		{"b suspect 0 by c", "b down 0 by d", prioConfirmedDown},
		{"b suspect 0 by c", "b left", prioDown},
		{"b down 0", "b down 0 by d", prioDown},
	} {
		g := newRig(t)
		g.know(test.known)
		g.wait(time.Minute)
		g.merge(origin{spread: true}, test.heard)
		equal(t, test.heard+" after "+test.known, g.record("b").priority, test.want)
	}
}

func TestDelayedLeaves(t *testing.T) {
	g := newRig(t, "b", "c", "d", "e")
	g.limits.Terse = true
	leave := func(name string) { g.handleHeader(&Header[who]{Src: who{name, 1}, SrcState: Left}, 0) }
	leave("b")
	leave("c")
	leave("d")
	g.forget(g.slot("b"))
	equal(t, "delayed", len(g.queue.leaves), 2)
	g.know("c2 alive 0")
	g.now = g.queue.leaves[0].at
	g.queue.releaseLeaves()
	equal(t, "queued", g.queue.updates.len(), 1)
	g.queue.leaves = make([]delayedLeave[who], maxDelayedLeaves)
	leave("e")
	equal(t, "queued if too many are delayed", g.queue.updates.len(), 2)
}

func TestQueueLearnsHowManyUpdatesFit(t *testing.T) {
	for queued, want := range map[int]int{15: 0, 16: 32} {
		g := newRig(t, "b")
		for i := range queued {
			g.merge(origin{spread: true}, fmt.Sprintf("m%c left", 'a'+i))
		}
		g.sender.gossipWith(0, withUpdates)
		equal(t, "tried next", g.queue.lastFit, want)
	}
}

func TestQueueTakesPayloadsThatItCanSend(t *testing.T) {
	q := newRig(t, "b").queue
	q.handler = newPicky("")
	large := []byte("y=1 " + strings.Repeat("x", q.maxPayload()))
	err := q.receivePayloads(&Packet[who]{Header: gossip, Payloads: [][]byte{[]byte("bad"), large, []byte("x=1")}})
	if err == nil || len(q.payloads.items) != 1 || q.payloads.items[0].ours || q.wantsPayloads(none) {
		t.Error(err, q.payloads.items)
	}
	equal(t, "dropped at their own size", q.payloads.dropLarger(len("x=1")), 0)
}
