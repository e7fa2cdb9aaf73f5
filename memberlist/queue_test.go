package memberlist

import (
	"fmt"
	"testing"
)

// A word replaces those with the same first letter.
type word struct {
	text     string
	finished *[]string
}

func (w word) Invalidates(b Broadcast) bool { return b.Message()[0] == w.text[0] }
func (w word) Message() []byte              { return []byte(w.text) }
func (w word) Finished()                    { *w.finished = append(*w.finished, w.text) }

type namedWord struct{ word }

func (namedWord) Name() string { return "name" }

// The original returned the same.
func TestQueueSendsTheLeastSentAndLongestFirst(t *testing.T) {
	var finished []string
	q := TransmitLimitedQueue{RetransmitMult: 2, NumNodes: func() int { return 1 }}
	for _, text := range []string{"a", "ccc", "b", "dd"} {
		q.QueueBroadcast(word{text, &finished})
	}
	got := fmt.Sprintf("%s%s%s", q.GetBroadcasts(1, 9), q.GetBroadcasts(1, 9), q.GetBroadcasts(1, 9))
	if got += fmt.Sprint(finished); got != "[ccc dd b][a ccc dd][b a][ccc dd b a]" {
		t.Error(got)
	}
}

func TestQueueFinishesWhatIsReplacedOrPruned(t *testing.T) {
	var finished []string
	var q TransmitLimitedQueue
	w := func(text string) word { return word{text, &finished} }
	for _, b := range []Broadcast{namedWord{w("a1")}, w("a2"), w("a3"), namedWord{w("b1")}, w("c1")} {
		q.QueueBroadcast(b)
	}
	q.Prune(1)
	q.QueueBroadcast(namedWord{w("d1")})
	if got := fmt.Sprint(finished, q.NumQueued()); got != "[a2 a1 a3 b1] 2" {
		t.Error(got)
	}
}
