package selkie

import (
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// TestAnAnswerCountsOnce, and only from the address that was asked.
func TestAnAnswerCountsOnce(t *testing.T) {
	q, _ := idleRequests(t)
	id, answer := idOfNumber(1), make(chan reply, 1)
	number := q.Expect(id, answer)
	body := binary.BigEndian.AppendUint64(nil, number)
	for _, m := range []link.Message{{From: idOfNumber(2), Body: body}, {From: id, Body: body[:7]}, {From: id, Body: body}, {From: id, Body: body}} {
		q.HandleReply(m)
	}
	if len(answer) != 1 || (<-answer).from != id {
		t.Errorf("%d answers, or one of another member", len(answer))
	}
	q.Forget(number)
	q.HandleReply(link.Message{From: id, Body: body})
	assert.Equal(t, "answers after the end", len(answer), 0)
}

func TestNumbersOfRequestsDifferAfterARestart(t *testing.T) {
	before, _ := idleRequests(t)
	after, _ := idleRequests(t)
	if first, second := before.Expect(ann, nil), after.Expect(ann, nil); first == second {
		t.Errorf("both begin with %d", first)
	}
}

func TestRequestOfAStrangerNeedsAMatchingIntroduction(t *testing.T) {
	hello := func(from, to ID) []byte { return packetOf(swim.MessageGossip, from, to) }
	for name, c := range map[string]struct {
		from, to     ID
		introduction []byte
		isNew        bool
		want         error
	}{
		"member":                 {ann, me, nil, false, nil},
		"new member without one": {ann, me, nil, true, link.ErrMessage},
		"stranger":               {ben, me, hello(ben, me), false, nil},
		"of another sender":      {ben, me, hello(ann, me), false, link.ErrMessage},
		"for another receiver":   {ben, me, hello(ben, ann), false, link.ErrMessage},
		"misaddressed":           {ann, ben, hello(ann, ben), false, errNotMember},
		"member that left":       {eve, me, hello(eve, me), false, errNotMember},
	} {
		r, p := idleRequests(t)
		learn(t, p.loop, gone(eve))
		_, _, err := r.open(requestOf(link.KindPing, c.from, c.to, c.introduction), c.isNew)
		assert.WantError(t, name, err, c.want)
	}
}

func TestWhoIsAnsweredOnlyWithANumberAndWhileWeTakePart(t *testing.T) {
	r, p := idleRequests(t)
	number := make([]byte, 8)
	assert.WantError(t, "long body", r.answerWho(link.Message{Kind: link.KindWho, From: ben, To: me, Body: make([]byte, 9)}), link.ErrMessage)
	assert.Must(t, r.answerWho(link.Message{Kind: link.KindWho, From: ben, To: me, Body: number}))
	assert.Must(t, p.loop.Core().Leave(p.loop.Outbox()))
	assert.WantError(t, "after leaving", r.answerWho(link.Message{Kind: link.KindWho, From: ben, To: me, Body: number}), link.ErrMessage)
	assert.Equal(t, "answers", p.messages(), []link.Message{{Kind: link.KindPong, From: me, To: ben, Body: number}})
}

func TestFeaturesAreAskedForOnceByManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := idleRequests(t)
		f := newFeatures(r, time.Second)
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				got, err := f.Of(t.Context(), ann)
				assert.WantError(t, "asking", err, nil)
				assert.Equal(t, "features", got, 5)
			})
		}
		pass(p.loop, time.Millisecond)
		sent := p.messages()
		assert.Equal(t, "questions", len(sent), 1)
		r.HandleReply(link.Message{Kind: link.KindPong, From: ann, To: me, Body: append(sent[0].Body[:8], 5, 0xff)})
		callers.Wait()
	})
}
