package selkie

import (
	"context"
	"errors"
	"time"
)

var errStalled = errors.New("selkie: the stream makes no progress")

// A watchdog ends the context of a stream that makes no progress. A slow one may take any time.
type watchdog struct {
	timer   *time.Timer
	silence time.Duration
	cancel  context.CancelCauseFunc
}

// watchStream returns a context that ends if the stream does not open in time, or is then silent for too long.
func watchStream(ctx context.Context, opening, silence time.Duration) (context.Context, *watchdog) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &watchdog{time.AfterFunc(opening, func() { cancel(errStalled) }), silence, cancel}
}

// feed notes some progress. The watchdog may be nil.
func (w *watchdog) feed() {
	if w != nil {
		w.timer.Reset(w.silence)
	}
}

func (w *watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}
