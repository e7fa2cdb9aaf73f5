package peer_test

import (
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// TestAnAnswerCountsOnce, and only from the address that was asked.
func TestAnAnswerCountsOnce(t *testing.T) {
	q, _ := parttest.IdleClient(t)
	id, answer := parttest.ScatteredID(1), make(chan peer.Reply, 1)
	number := q.Expect(id, answer)
	body := binary.BigEndian.AppendUint64(nil, number)
	for _, m := range []link.Message{{From: parttest.ScatteredID(2), Body: body}, {From: id, Body: body[:7]}, {From: id, Body: body}, {From: id, Body: body}} {
		q.HandleReply(m)
	}
	if len(answer) != 1 || (<-answer).From != id {
		t.Errorf("%d answers, or one of another member", len(answer))
	}
	q.Forget(number)
	q.HandleReply(link.Message{From: id, Body: body})
	assert.Equal(t, "answers after the end", len(answer), 0)
}

func TestNumbersOfRequestsDifferAfterARestart(t *testing.T) {
	before, _ := parttest.IdleClient(t)
	after, _ := parttest.IdleClient(t)
	if first, second := before.Expect(parttest.Ann, nil), after.Expect(parttest.Ann, nil); first == second {
		t.Errorf("both begin with %d", first)
	}
}

func TestRequestOfAStrangerNeedsAMatchingIntroduction(t *testing.T) {
	hello := func(from, to swim.ID) []byte { return parttest.Packet(swim.MessageGossip, from, to) }
	for name, c := range map[string]struct {
		from, to     swim.ID
		introduction []byte
		isNew        bool
		want         error
	}{
		"member":                 {parttest.Ann, parttest.Me, nil, false, nil},
		"new member without one": {parttest.Ann, parttest.Me, nil, true, link.ErrMessage},
		"stranger":               {parttest.Ben, parttest.Me, hello(parttest.Ben, parttest.Me), false, nil},
		"of another sender":      {parttest.Ben, parttest.Me, hello(parttest.Ann, parttest.Me), false, link.ErrMessage},
		"for another receiver":   {parttest.Ben, parttest.Me, hello(parttest.Ben, parttest.Ann), false, link.ErrMessage},
		"misaddressed":           {parttest.Ann, parttest.Ben, hello(parttest.Ann, parttest.Ben), false, peer.ErrNotMember},
		"member that left":       {parttest.Eve, parttest.Me, hello(parttest.Eve, parttest.Me), false, peer.ErrNotMember},
	} {
		r, p := parttest.IdleClient(t)
		parttest.Learn(t, p.Loop, parttest.Left(parttest.Eve))
		_, _, err := r.Open(parttest.Request(link.KindPing, c.from, c.to, c.introduction), c.isNew)
		assert.WantError(t, name, err, c.want)
	}
}

func TestWhoIsAnsweredOnlyWithANumberAndWhileWeTakePart(t *testing.T) {
	r, p := parttest.IdleClient(t)
	number := make([]byte, 8)
	assert.WantError(t, "long body", r.AnswerWho(link.Message{Kind: link.KindWho, From: parttest.Ben, To: parttest.Me, Body: make([]byte, 9)}), link.ErrMessage)
	assert.Must(t, r.AnswerWho(link.Message{Kind: link.KindWho, From: parttest.Ben, To: parttest.Me, Body: number}))
	assert.Must(t, p.Loop.Core().Leave(p.Loop.Outbox()))
	assert.WantError(t, "after leaving", r.AnswerWho(link.Message{Kind: link.KindWho, From: parttest.Ben, To: parttest.Me, Body: number}), link.ErrMessage)
	assert.Equal(t, "answers", p.Messages(), []link.Message{{Kind: link.KindPong, From: parttest.Me, To: parttest.Ben, Body: number}})
}

func TestFeaturesAreAskedForOnceByManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := parttest.IdleClient(t)
		f := peer.NewFeatures(r)
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				assert.Must(t, f.Greet(t.Context(), parttest.Ann))
			})
		}
		parttest.RunCalls(p.Loop, time.Millisecond)
		sent := p.Messages()
		assert.Equal(t, "questions", len(sent), 1)
		r.HandleReply(link.Message{Kind: link.KindPong, From: parttest.Ann, To: parttest.Me, Body: append(peer.OurFeatures.Append(sent[0].Body[:8]), 0xff)})
		callers.Wait()
	})
}

// A later release tells this one from 0.13 by bit 15, and 0.13 requires the bits below it.
func TestGreetingHasOneBitMoreThanThatOfRelease013(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := parttest.IdleClient(t)
		assert.Equal(t, "the announcement", peer.NewFeatures(r).AppendOurs(nil), []byte{0xff, 0xff, 0x03})
	})
}

func TestOpenQuestionForFeaturesStartsAgainAfterARejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := parttest.IdleClient(t)
		f := peer.NewFeatures(r)
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				err := f.Greet(t.Context(), parttest.Ann)
				assert.WantError(t, "asking", err, nil)
			})
		}
		parttest.RunCalls(p.Loop, time.Millisecond)
		f.NoteDeclaredDown()
		parttest.RunCalls(p.Loop, time.Millisecond)
		sent := p.Messages()
		assert.Equal(t, "questions", len(sent), 2)
		r.HandleReply(link.Message{Kind: link.KindPong, From: parttest.Ann, To: parttest.Me, Body: peer.OurFeatures.Append(sent[len(sent)-1].Body[:8])})
		callers.Wait()
	})
}
