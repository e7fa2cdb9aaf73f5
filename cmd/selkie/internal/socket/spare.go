package socket

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"sync"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
)

// An agent that serves HTTP can do without its default socket, so it must not keep another agent
// from starting that has the same port on another IP address. A file beside the socket marks it as
// spare, and the other agent takes over.

func (e Endpoint) spareMarker() string { return e.Addr + ".spare" }

// IsSpare reports whether a Unix socket belongs to an agent that also serves HTTP.
func (e Endpoint) IsSpare() bool { return safefile.Exists(e.spareMarker()) }

// ListenSpare opens a Unix socket that a later call of [Endpoint.Listen] may take over.
func (e Endpoint) ListenSpare(ctx context.Context) (net.Listener, error) {
	unlock := e.lock()
	defer unlock()
	l, err := e.listenUnix(ctx)
	if err != nil {
		return nil, err
	}
	owner := rand.Text()
	if err := os.WriteFile(e.spareMarker(), []byte(owner), 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &spareListener{Listener: l, endpoint: e, owner: owner}, nil
}

// takeOverSpare removes the socket if it is marked as spare.
func (e Endpoint) takeOverSpare() {
	if e.Check() == nil && os.Remove(e.spareMarker()) == nil {
		_ = os.Remove(e.Addr) // otherwise listening fails, and says why
	}
}

type spareListener struct {
	net.Listener
	endpoint   Endpoint
	owner      string
	release    sync.Once
	wasMissing bool // [Lasting.Renew] has found neither the socket nor its marker.
}

// HoldsSpare reports whether a listener is a spare socket that no other agent has taken over.
func HoldsSpare(l net.Listener) bool {
	if lasting, ok := l.(*Lasting); ok {
		l = lasting.listener()
	}
	spare, ok := l.(*spareListener)
	if !ok {
		return false
	}
	owner, err := os.ReadFile(spare.endpoint.spareMarker())
	return err == nil && string(owner) == spare.owner
}

// Close leaves the path alone if it belongs to another agent by now.
func (l *spareListener) Close() error {
	unlock := l.endpoint.lock()
	defer unlock()
	l.release.Do(func() {
		isOurs := HoldsSpare(l) && os.Remove(l.endpoint.spareMarker()) == nil
		if unix, ok := l.Listener.(*net.UnixListener); ok {
			unix.SetUnlinkOnClose(isOurs)
		}
	})
	return l.Listener.Close()
}
