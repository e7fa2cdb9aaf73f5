package delivery_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
)

// An overload says what has become of the requests to a handler that cannot keep up.
type overload struct {
	answered, full, timedOut atomic.Int32
}

// overloadHandler sends 100 requests a second for ten seconds, to a handler that takes 30 ms for
// each. It fails the test if the handler gets a request whose caller got ErrFull.
func (w *world) overloadHandler(timeout time.Duration) *overload {
	const calls = 1000
	var isHandled, isRefused [calls]atomic.Bool
	messages := w.nodes[2].Receive(w.t.Context())
	go func() {
		for m := range messages {
			isHandled[binary.BigEndian.Uint64(m.Payload)].Store(true)
			time.Sleep(30 * time.Millisecond)
			_ = m.Respond(nil)
		}
	}()
	o := new(overload)
	var callers sync.WaitGroup
	for i := range uint64(calls) {
		callers.Go(func() {
			ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
			defer cancel()
			_, err := w.nodes[1].Request(ctx, w.nodes[2].Self().ID, binary.BigEndian.AppendUint64(nil, i))
			switch {
			case err == nil:
				o.answered.Add(1)
			case errors.Is(err, selkie.ErrFull):
				o.full.Add(1)
				isRefused[i].Store(true)
			default:
				o.timedOut.Add(1)
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	callers.Wait()
	time.Sleep(timeout)
	for i := range calls {
		if isHandled[i].Load() && isRefused[i].Load() {
			w.t.Errorf("request %d was handled, although its caller got ErrFull", i)
		}
	}
	return o
}

func TestCallersOfAnOverloadedHandlerGetErrFull(t *testing.T) {
	for _, timeout := range []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second} {
		t.Run(fmt.Sprint(timeout), func(t *testing.T) {
			t.Parallel()
			inWorld(t, 3, func(w *world) {
				o := w.overloadHandler(timeout)
				answered, full, timedOut := o.answered.Load(), o.full.Load(), o.timedOut.Load()
				t.Logf("%d answers, %d times ErrFull, %d plain timeouts", answered, full, timedOut)
				if answered < 300 || timedOut > full/10 {
					t.Error("the handler should be busy with calls that succeed, and most others should get ErrFull")
				}
			}, func(cfg *selkie.Config) { cfg.EventBuffer = 100 })
		})
	}
}
