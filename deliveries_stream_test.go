package selkie

import (
	"bytes"
	"testing"
	"time"
)

func TestOnlyASlowAnswerHasToBeFetched(t *testing.T) {
	const fetching = time.Millisecond // the datagram that announces it
	for work, extra := range map[time.Duration]time.Duration{0: 0, quickAnswer - 1: 0, quickAnswer: fetching, quickAnswer + 1: fetching, time.Second: fetching} {
		withPair(t, func(t *testing.T, a, b *Node) {
			receive(b, func(m Message) { time.Sleep(work); echo(m) })
			question := bytes.Repeat([]byte("question"), 5000)
			for round := range 3 {
				began := time.Now()
				answer, err := a.Request(t.Context(), b.Self().ID, question)
				must(t, err)
				equal(t, "the answer is the question", bytes.Equal(answer, question), true)
				if took := time.Since(began); round > 0 && took > work+extra {
					t.Errorf("a handler that takes %v answers after %v", work, took)
				}
			}
			time.Sleep(time.Second / 10)
			must(t, b.try(b.check))
			must(t, b.do(func() { equal(t, "bytes kept after the receipts", b.deliveries.history.answerBytes, 0) }))
		})
	}
}
