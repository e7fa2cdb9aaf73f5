package tokens

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/input"
)

const (
	// tokenPollInterval is the time between two reads of the token file while no request asks for
	// one.
	tokenPollInterval = time.Second
	// tokenSettleTime is the shortest time between two reads. A change counts only if two
	// consecutive reads agree, so that the first part of a token that is being written does not
	// become the token.
	tokenSettleTime = 100 * time.Millisecond
	// tokenRefreshTimeout is how long a request with an unknown token waits for the disk.
	tokenRefreshTimeout = time.Second
)

// A File is the file in which new tokens of a role appear.
type File struct {
	Path string                      // Path is empty if the token comes from the environment.
	Read func() (input.Token, error) // Read may block for as long as the disk does.
}

// FileAt returns the file of a flag, such as --admin-token-file. Unless readable is set, the
// file is unusable while every user may read it.
func FileAt(flag, path string, readable bool) File {
	return File{Path: path, Read: func() (input.Token, error) {
		if safefile.IsStream(path) { // A read would take data that is meant for somebody else.
			return input.Token{}, fmt.Errorf("%s is a pipe or a device", path)
		}
		return socket.ReadTokenFile(flag, path, readable)
	}}
}

// A tokenReading is the result of one read of the token file: a token, or the text of an error.
type tokenReading struct {
	token   input.Token
	failure string
	isGone  bool // The file is missing, or has no token.
}

// A tokenWatcher polls a token file. It compares the content, because two tokens usually have the
// same size and may have the same modification time. Only its own goroutine touches the disk, and
// nothing waits for that goroutine to exit.
type tokenWatcher struct {
	file    File
	changed func(*tokenWatcher, tokenReading)
	stop    context.CancelFunc
	stopped <-chan struct{}
	wake    chan struct{} // wake has an element if a request waits for a check.

	mu      sync.Mutex
	checked chan struct{} // checked is closed when the next check that begins has ended.
}

// watchToken calls changed whenever the reading of a file differs from the one before, beginning
// with known.
func watchToken(file File, known tokenReading, changed func(*tokenWatcher, tokenReading)) *tokenWatcher {
	ctx, stop := context.WithCancel(context.Background())
	w := &tokenWatcher{
		file: file, changed: changed, stop: stop, stopped: ctx.Done(),
		wake: make(chan struct{}, 1), checked: make(chan struct{}),
	}
	go w.run(known)
	return w
}

func (w *tokenWatcher) run(known tokenReading) {
	defer w.stop()
	if safefile.IsStream(w.file.Path) {
		return // A pipe gives its token only once.
	}
	for w.sleep(tokenPollInterval-tokenSettleTime, w.wake) {
		checked := w.beginCheck()
		reading, ok := w.readSettled(known)
		if ok && reading != known {
			known = reading
			w.changed(w, reading)
		}
		close(checked)
		w.sleep(tokenSettleTime, nil)
	}
}

// beginCheck returns the channel of the requests that have asked for a check so far.
func (w *tokenWatcher) beginCheck() chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	checked := w.checked
	w.checked = make(chan struct{})
	return checked
}

// readSettled reads the file until two consecutive readings agree. ok is false if the watcher was
// stopped.
func (w *tokenWatcher) readSettled(previous tokenReading) (_ tokenReading, ok bool) {
	for {
		var reading tokenReading
		if token, err := w.file.Read(); err != nil {
			reading.failure = err.Error()
			reading.isGone = errors.Is(err, fs.ErrNotExist) || errors.Is(err, input.ErrNoToken) || isEmpty(w.file.Path)
		} else {
			reading.token = token
		}
		if reading == previous {
			return reading, true
		}
		if previous = reading; !w.sleep(tokenSettleTime, nil) {
			return reading, false
		}
	}
}

// isEmpty reports whether a file has no bytes, even if its mode keeps it from being read.
func isEmpty(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// sleep waits for a duration or for wake. It returns false if the watcher was stopped.
func (w *tokenWatcher) sleep(d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-wake:
	case <-w.stopped:
		return false
	}
	return true
}

// refresh waits for a check that begins after the call, for at most tokenRefreshTimeout. Concurrent
// calls share one.
func (w *tokenWatcher) refresh(ctx context.Context) {
	w.mu.Lock()
	checked := w.checked
	w.mu.Unlock()
	chans.Signal(w.wake)
	select {
	case <-checked:
	case <-time.After(tokenRefreshTimeout):
	case <-w.stopped:
	case <-ctx.Done():
	}
}
