package keyed

import (
	"context"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// loneHost returns a host without a node, whose part 0 has some holders. Its own process is 1.
func loneHost(t *testing.T, holders ...plan.Process) *host {
	t.Helper()
	r, err := Config[int]{Merge: func(_ string, ours, _ int) int { return ours }}.rules()
	assert.Must(t, err)
	r.maxMessage = 1 << 20
	h := &host{member: &member{rules: r, self: 1, now: time.Now, ctx: t.Context()}}
	h.parts[0].init(h, 0)
	h.parts[0].follow(&plan.Place{Term: 1, Start: plan.AfterLoss, Holders: holders}, turn{})
	return h
}

func FuzzMessages(f *testing.F) {
	f.Add((&call{op: opGet, key: "key"}).encode())
	f.Add([]byte(mark{process: 1, shape: " int"}.String()))
	f.Fuzz(func(t *testing.T, message []byte) {
		if c, err := readCall(message); err == nil {
			again, _ := readCall(c.encode())
			assert.Equal(t, "the call", again.encode(), c.encode())
		}
		if m, isValid := parseMark(string(message)); isValid {
			again, _ := parseMark(m.String())
			assert.Equal(t, "the mark", again, m)
		}
	})
}

func FuzzRecords(f *testing.F) {
	snapshot := new(store.Copy).Snapshot(1)
	change := store.Change{Effect: store.Put, Entry: store.Entry{Key: []byte("key")}}.Append(store.Dot{Number: 1}.Append(nil), 1)
	var batch wire.Buffer
	for _, r := range []record{{kind: recordBegin, body: sizeOf(snapshot)}, {kind: recordChunk, body: snapshot}, {kind: recordEnd}, {body: change}} {
		r.term = 1
		batch = r.appendTo(batch)
	}
	f.Add([]byte(batch))
	f.Fuzz(func(t *testing.T, batch []byte) {
		h := loneHost(t, 2, 1)
		h.maxBytes = 1 << 20
		for r := wire.NewReader(batch); r.HasMore(); {
			if next := readRecord(&r); r.Err() == nil {
				h.parts[0].take(2, next, 1)
			}
		}
		if p := &h.parts[0]; p.role == following && p.copy == nil {
			t.Error("a part follows without a copy")
		}
	})
}

func FuzzCalls(f *testing.F) {
	snapshot := new(store.Copy).Snapshot(1)
	var history store.Copy
	history.Apply(2, store.Change{Effect: store.Remove}, 1)
	f.Add(uint8(3), (&offerStep{from: 2, history: history.History, size: len(snapshot), chunk: snapshot}).encode())
	f.Add(uint8(1), []byte{5, 1})
	f.Fuzz(func(t *testing.T, choice uint8, payload []byte) {
		h := loneHost(t, 1)
		ops := []string{opGet, opSet, opKeys, opOffer, opDelete}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if len(h.serveLocally(ctx, &call{op: ops[int(choice)%len(ops)], key: "key", payload: payload})) == 0 {
			t.Error("the call has no reply")
		}
	})
}
