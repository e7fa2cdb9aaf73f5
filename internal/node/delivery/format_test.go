package delivery

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
)

func TestAgeHasAtMost32Bits(t *testing.T) {
	for b, want := range map[string]bool{
		"":                                       false,
		string(appendAge(nil, loop.Century)):     true,
		string(binary.AppendUvarint(nil, 1<<32)): false,
	} {
		_, _, ok := readAge([]byte(b))
		assert.Equal(t, fmt.Sprintf("%x", b), ok, want)
	}
}

func TestMalformedAnswersAreRefused(t *testing.T) {
	for _, b := range [][]byte{nil, {answerRefused + 1}} {
		_, err := readAnswer(parttest.Ann, b)
		assert.WantError(t, fmt.Sprint(b), err, link.ErrMessage)
	}
}

func FuzzLetter(f *testing.F) {
	for _, l := range []userMessage{
		{kind: link.KindPayload},
		{kind: link.KindTimed, topic: "t", age: time.Second, left: time.Hour},
	} {
		kind, head := l.appendHead(nil)
		f.Add(kind == link.KindTopic, append(head, "payload"...))
	}
	f.Fuzz(func(t *testing.T, hasTopic bool, rest []byte) {
		kind := link.KindTimed
		if hasTopic {
			kind = link.KindTopic
		}
		l, ok := readUserMessage(kind, rest)
		if !ok {
			return
		}
		kind, head := l.appendHead(nil)
		assert.AtMost(t, "the size of the head", len(head), maxHead(l.topic))
		again, _ := readUserMessage(kind, append(head, l.payload...))
		assert.Equal(t, "written and read", again, l)
	})
}

// FuzzBatch hands frames to a line, which must keep its invariants.
func FuzzBatch(f *testing.F) {
	question := frame{kind: link.KindTimed, number: 1, rest: []byte{0, 0, 'q'}}
	receipt := frame{kind: link.KindReceipt, number: 1, rest: make([]byte, numberSize)}
	f.Add(receipt.appendTo(question.appendTo(question.appendTo(nil))))
	f.Add(frame{kind: link.KindTopic, rest: []byte{1, 't', byte(link.KindPayload), 0}}.appendTo(nil))
	f.Add(frame{kind: link.KindDone, rest: []byte{byte(outcomeAnswered)}}.appendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		d, _ := idleDeliveries(t)
		l := d.lineOf(parttest.Ann)
		l.mu.Lock()
		defer l.mu.Unlock()
		by := l.arrive(&l.datagrams)
		_ = eachFrame(b, func(read frame) error {
			assert.Must(t, eachFrame(read.appendTo(nil), func(again frame) error {
				assert.Equal(t, "written and read", again, read)
				return nil
			}))
			return l.take(read, &by)
		})
	})
}
