package delivery

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// TestHistoryIsBounded, and what it has forgotten is not taken for new.
func TestHistoryIsBounded(t *testing.T) {
	now := swim.Instant(time.Hour)
	h := newHistory(func() swim.Instant { return now })
	for _, became := range []outcome{outcomeTaken, outcomeWaits} {
		for i := range uint64(maxPast + 10) {
			now = now.Add(time.Millisecond)
			h.add(messageNumber{number: uint64(became)<<32 | i}, became, nil)
		}
	}
	if got := len(h.past); got != 2*maxPast+10 {
		t.Errorf("%d are remembered", got)
	}
	for number, want := range map[uint64]outcome{9: outcomeForgotten, 10: outcomeTaken, 1<<32 | 9: outcomeForgotten, 1<<32 | 10: outcomeWaits} {
		if became, _, ok := h.find(messageNumber{number: number}); became != want || ok != (number != 9) {
			t.Errorf("%x: %d, %v, want %d", number, became, ok, want)
		}
	}
	sinceForgotten := now.Sub(h.forgotten)
	for age, want := range map[time.Duration]bool{0: true, sinceForgotten - maxDelay - 1: true, sinceForgotten: false, sinceForgotten + time.Second: false} {
		if got := h.isNew(age); got != want {
			t.Errorf("a message first sent %v ago is new: %v", age, got)
		}
	}
}

// TestRequestsWhoseSendersWaitAreKept, and others make way.
func TestRequestsWhoseSendersWaitAreKept(t *testing.T) {
	now := swim.Instant(time.Hour)
	h := newHistory(func() swim.Instant { return now })
	for i := range uint64(maxPast) {
		if h.isFull() {
			t.Fatalf("full after %d", i)
		}
		h.add(messageNumber{number: i}, outcomeWaits, nil)
	}
	if !h.isFull() {
		t.Error("one more finds a place")
	}
	if now = now.Add(askTime); h.isFull() {
		t.Error("nobody makes way")
	}
}

// TestAnswersAreForgotten after a minute, or if there is no room for them.
func TestAnswersAreForgotten(t *testing.T) {
	now := swim.Instant(time.Hour)
	h := newHistory(func() swim.Instant { return now })
	if h.due() != loop.Never {
		t.Error("something is due")
	}
	sizes := []int{maxAnswerBytes / 2, maxAnswerBytes / 2, 1, 2 * maxAnswerBytes}
	for i, size := range sizes {
		id := messageNumber{number: uint64(i)}
		h.add(id, outcomeWaits, nil)
		h.add(id, outcomeAnswered, make([]byte, size))
		kept := 0
		for _, p := range h.past {
			kept += len(p.answer)
		}
		if want := []int{maxAnswerBytes / 2, maxAnswerBytes, maxAnswerBytes/2 + 1, 2 * maxAnswerBytes}[i]; kept != want || h.answerBytes != want {
			t.Errorf("after %d there are %d bytes, counted %d, want %d", i, kept, h.answerBytes, want)
		}
	}
	now = h.due()
	h.expire()
	if h.answerBytes != 0 || h.due() != loop.Never {
		t.Errorf("%d bytes are left", h.answerBytes)
	}
	if became, _, ok := h.find(messageNumber{number: 3}); became != outcomeForgotten || !ok {
		t.Errorf("the last one is %d, %v", became, ok)
	}
}

func TestRepeatedRequestKeepsItsAnswerLonger(t *testing.T) {
	now := swim.Instant(time.Hour)
	h := newHistory(func() swim.Instant { return now })
	h.add(messageNumber{}, outcomeAnswered, nil)
	now = now.Add(time.Second)
	h.find(messageNumber{})
	assert.Equal(t, "expiry", h.due(), now.Add(answerTime))
}

func TestFirstCopyIsNewEvenIfOthersWereJustForgotten(t *testing.T) {
	now := swim.Instant(time.Hour)
	h := newHistory(func() swim.Instant { return now })
	h.forgotten = now
	assert.Equal(t, "first copy", h.isNew(0), true)
	now = now.Add(time.Second + maxDelay)
	assert.Equal(t, "copy of a message of that moment", h.isNew(time.Second), false)
}

// A sender can reuse the number of a forgotten request, which the owner may still answer.
func TestSecondAnswerWithTheSameNumberReplacesTheFirst(t *testing.T) {
	h := newHistory(func() swim.Instant { return 1 })
	for range 2 {
		h.add(messageNumber{}, outcomeAnswered, []byte("answer"))
		assert.Must(t, h.check())
	}
}

func TestOwedAnswerMakesRoomOnlyIfItsCallerIsSilent(t *testing.T) {
	now := swim.Instant(time.Second)
	h := newHistory(func() swim.Instant { return now })
	downloaded, silent := messageNumber{number: 1}, messageNumber{number: 2}
	h.add(downloaded, outcomeOwed, make([]byte, maxOwedBytes/2))
	h.add(silent, outcomeOwed, make([]byte, maxOwedBytes/2))
	h.past[downloaded].downloads.Add(1)
	assert.Equal(t, "room at once", h.makeRoom(1), false)
	now = now.Add(askTime)
	h.expire()
	assert.Equal(t, "owed while no room is needed", h.owedBytes, maxOwedBytes)
	assert.Equal(t, "room later", h.makeRoom(1), true)
	assert.Equal(t, "outcomes", []outcome{h.past[downloaded].result, h.past[silent].result}, []outcome{outcomeOwed, outcomeAnswered})
	assert.Must(t, h.check())
}

func TestMessagesExpireAndTheirLateCopiesAreNotNew(t *testing.T) {
	now := swim.Instant(time.Hour)
	began := now
	h := newHistory(func() swim.Instant { return now })
	for i, result := range []outcome{outcomeTaken, outcomeForgotten, outcomeWaits, outcomeAnswered, outcomeOwed} {
		h.add(messageNumber{number: uint64(i)}, result, nil)
	}
	repeated := messageNumber{number: 100}
	h.add(repeated, outcomeWaits, nil)

	now = began.Add(pastTime - 1)
	h.expire()
	assert.Equal(t, "messages before their time", len(h.past), 6)
	for range 3 { // a request loses its answer first
		h.find(repeated)
		now = now.Add(pastTime - 1)
		h.expire()
	}
	assert.Equal(t, "messages afterwards", len(h.past), 1)
	result, _, _ := h.find(repeated)
	assert.Equal(t, "the request whose caller still asks", result, outcomeWaits)
	assert.Equal(t, "a late copy is new", h.isNew(now.Sub(began)), false)
	assert.Equal(t, "a message of the last hour is new", h.isNew(time.Hour), true)
	assert.Must(t, h.check())
}
