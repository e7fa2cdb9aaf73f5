package socket

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"sync"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
)

// A Lasting listener is a Unix socket that can be opened again after its file was deleted, as
// cleaners of temporary directories do.
type Lasting struct {
	path string
	open func(context.Context) (net.Listener, error)

	mu        sync.Mutex
	current   net.Listener
	isOver    bool // it was closed, or another agent has taken the path over
	hasFailed bool // the latest attempt to open it again has failed
}

// ListenLasting calls open for a listener at the endpoint, now and whenever [Lasting.Renew] needs
// one.
func (e Endpoint) ListenLasting(ctx context.Context, open func(context.Context) (net.Listener, error)) (net.Listener, error) {
	first, err := open(ctx)
	if err != nil {
		return nil, err
	}
	return &Lasting{path: e.Addr, open: open, current: first}, nil
}

// Renew opens the socket again if its file is gone, and reports whether it has. Of several failures
// in a row, it returns only the first. A spare socket whose marker is gone too is opened only by
// the second call.
func (l *Lasting) Renew(ctx context.Context) (isRenewed bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err = os.Lstat(l.path)
	if spare, isSpare := l.current.(*spareListener); isSpare && !safefile.Exists(spare.endpoint.spareMarker()) {
		if err == nil {
			l.isOver = true
		} else if !spare.wasMissing {
			spare.wasMissing = true // Another agent may have removed the file in order to take the path over.
			return false, nil
		}
	}
	if l.isOver || !errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	next, err := l.open(ctx)
	hadFailed := l.hasFailed
	l.hasFailed = err != nil
	switch {
	case err != nil && hadFailed:
		return false, nil
	case err != nil:
		return false, err
	}
	old := l.current
	l.current = next
	if unix, ok := old.(*net.UnixListener); ok {
		unix.SetUnlinkOnClose(false) // the path is that of the next one
	}
	return true, old.Close()
}

func (l *Lasting) listener() net.Listener {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current
}

// Accept implements [net.Listener].
func (l *Lasting) Accept() (net.Conn, error) {
	for {
		used := l.listener()
		conn, err := used.Accept()
		if err == nil || used == l.listener() {
			return conn, err
		}
	}
}

// Addr implements [net.Listener].
func (l *Lasting) Addr() net.Addr { return l.listener().Addr() }

// Close implements [net.Listener].
func (l *Lasting) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isOver = true
	return l.current.Close()
}
