package store

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

var (
	largeAnswer = make([]byte, 1000)
	standIn     = []byte("dropped")
)

func wantReceipt(t *testing.T, all *Receipts, id CallID, want []byte, wantOutdated bool) {
	t.Helper()
	if answer, isOutdated := all.Find(id); string(answer) != string(want) || isOutdated != wantOutdated {
		t.Errorf("%+v has an answer of %d bytes, and is outdated: %t", id, len(answer), isOutdated)
	}
}

func TestReceiptsLastOnlyWhileTheirCallerWaits(t *testing.T) {
	var all Receipts
	for number := uint64(1); number <= 1000; number++ {
		all.add(Receipt{CallID: CallID{Caller: 1, Number: number, Floor: max(number, 2) - 1}, Answer: largeAnswer}, 1)
	}
	assert.Equal(t, "the receipts and their bytes", []int{all.count, all.answerBytes}, []int{2, 2 * len(largeAnswer)})
	wantReceipt(t, &all, CallID{Caller: 1, Number: 998}, nil, true)
	all.Expire(AnswerTime, standIn)
	wantReceipt(t, &all, CallID{Caller: 1, Number: 999}, largeAnswer, false)
	all.Expire(AnswerTime+1, standIn)
	assert.Equal(t, "the same once no call can be open", []int{all.count, all.answerBytes}, []int{1, 0})
	all.Expire(ReceiptTime+1, standIn)
	assert.Equal(t, "the receipts and callers in the end", []int{all.count, len(all.byCaller)}, []int{0, 0})
}

// Rule T7.
func TestLateAttemptIsRecognizedAfterItsAnswerHasExpired(t *testing.T) {
	c := new(Copy)
	for _, number := range []uint64{2, 1} {
		c.Receipts.add(Receipt{CallID: CallID{Caller: 1, Number: number, Floor: 1}, Answer: largeAnswer}, 1)
	}
	c.Receipts.Expire(ReceiptTime, standIn)
	moved, err := ReadSnapshot(c.Snapshot(ReceiptTime), 1)
	assert.Must(t, err)
	for _, c := range []*Copy{c, moved} {
		wantReceipt(t, &c.Receipts, CallID{Caller: 1, Number: 1}, nil, true)
		wantReceipt(t, &c.Receipts, CallID{Caller: 1, Number: 2}, standIn, false)
		wantReceipt(t, &c.Receipts, CallID{Caller: 1, Number: 3}, nil, false)
	}
}

func TestOldestLargeAnswersAreDroppedFirst(t *testing.T) {
	var all Receipts
	for i, answer := range [][]byte{{1}, largeAnswer, largeAnswer, largeAnswer} {
		all.add(Receipt{CallID: CallID{Caller: plan.Process(i + 1)}, Answer: answer}, Instant(i))
	}
	all.DropAnswers(len(largeAnswer)+1, standIn)
	for i, want := range [][]byte{{1}, standIn, standIn, largeAnswer} {
		wantReceipt(t, &all, CallID{Caller: plan.Process(i + 1)}, want, false)
	}
}

func TestFullReceiptsTakeOnlyCallsThatFreeOne(t *testing.T) {
	var all Receipts
	for caller := range plan.Process(MaxReceipts) {
		all.add(Receipt{CallID: CallID{Caller: caller + 1, Number: 1, Floor: 1}}, 1)
	}
	assert.Equal(t, "a new caller", all.HasRoom(CallID{Caller: MaxReceipts + 1, Number: 1, Floor: 1}), false)
	assert.Equal(t, "a second open call", all.HasRoom(CallID{Caller: 1, Number: 2, Floor: 1}), false)
	assert.Equal(t, "a caller's next call", all.HasRoom(CallID{Caller: 1, Number: 2, Floor: 2}), true)
}
