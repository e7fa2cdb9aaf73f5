package link

import (
	"errors"
	"time"
)

var errStalled = errors.New("selkie: the stream makes no progress")

// A watchdog ends the context of a stream that makes no progress. A slow one may take any time.
type watchdog struct {
	timer   *time.Timer
	silence time.Duration
}

// feed notes some progress. The watchdog may be nil.
func (w *watchdog) feed() {
	if w != nil {
		w.timer.Reset(w.silence)
	}
}
