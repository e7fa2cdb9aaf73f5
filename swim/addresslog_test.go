package swim

import (
	"testing"
	"time"
)

// once reports whether something may be done to an address, and remembers that
// it was.
func (l *addressLog[Addr]) once(at Addr, now Instant, every time.Duration) bool {
	if l.recent(at, now, every) {
		return false
	}
	l.add(at, now)
	return true
}

// Rule 9.4: something is done to one address at most once in every so often.
func TestAddressLogAllowsOnceInAWhile(t *testing.T) {
	l := addressLog[int]{}
	for _, test := range []struct {
		at   int
		now  Instant
		want bool
	}{
		{1, 0, true}, {1, 9, false}, {2, 9, true}, {1, 10, true}, {1, 19, false}, {2, 19, true},
	} {
		if got := l.once(test.at, test.now, 10*time.Nanosecond); got != test.want {
			t.Errorf("address %d at %d: %v", test.at, test.now, got)
		}
	}
}

// Rule 6.3: an answer is due once for any number of questions, which count until
// then.
func TestAddressLogCountsQuestionsUntilTheAnswer(t *testing.T) {
	l := addressLog[int]{}
	for i := range uint8(3) {
		if got := l.request(1, 5); got != i {
			t.Errorf("question %d: %d before", i, got)
		}
	}
	if l.answer(2) || !l.answer(1) || l.answer(1) {
		t.Error("an answer counts once, and only from an address that we asked")
	}
	if got := l.request(1, 7); got != 0 {
		t.Errorf("after the answer %d questions count", got)
	}
}

func TestAddressLogForgetsTheOldestBeyondItsSize(t *testing.T) {
	l := addressLog[int]{}
	for i := range maxAddressLog + 1 {
		l.once(i, 0, time.Second)
	}
	if len(l.entries) != maxAddressLog || !l.once(0, 0, time.Second) || l.once(2, 0, time.Second) {
		t.Errorf("%d entries", len(l.entries))
	}
}

func TestAddressLogKnowsWhichIdentityWasTold(t *testing.T) {
	var l addressLog[string]
	l.set("b", logEntry{at: 5, identity: 1})
	if !l.hasTold("b", 1, 5, 9) || l.hasTold("b", 2, 5, 9) {
		t.Error(l)
	}
}
