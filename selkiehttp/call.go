package selkiehttp

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
)

var errDown = errors.New("the member of the endpoint is down")

// A call is a request to one endpoint, from its start to the end of the response's body.
type call struct {
	watcher *watcher
	addr    netip.AddrPort
	ctx     context.Context
	cancel  context.CancelCauseFunc
	conn    atomic.Pointer[io.Closer] // conn is nil unless the connection is known to lead to this endpoint alone.

	hasData    atomic.Bool // Data has been sent or received since the latest review.
	isUpgraded atomic.Bool // No other call shares the connection.

	// Once the call has begun, only the watcher's reviews use these fields.
	member      selkie.Member
	sparedUntil time.Time
}

func (c *call) setConn(conn io.Closer) { c.conn.Store(&conn) }

func (c *call) noteData(count int) {
	if count > 0 {
		c.hasData.Store(true)
	}
}

// disconnect closes the connection. Cancelling is not enough: it does not end an upgraded
// connection or a blocked write of HTTP/2, and it leaves a dead connection of HTTP/2 in the pool.
func (c *call) disconnect() {
	if conn := c.conn.Load(); conn != nil {
		_ = (*conn).Close() // The call has already failed.
	}
}

// finish releases the call. It may be called more than once.
func (c *call) finish() {
	c.watcher.forget(c)
	c.cancel(nil)
}

// explain returns the real cause if the call was cancelled because its member is down. net/http may
// report only "canceled".
func (c *call) explain(err error) error {
	if cause := context.Cause(c.ctx); errors.Is(cause, errDown) {
		return cause
	}
	return err
}

// A sentBody is the body of a request, whose progress keeps its call alive.
type sentBody struct {
	io.ReadCloser
	call *call
}

// Read implements [io.Reader].
func (b *sentBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.call.noteData(n)
	return n, err
}

// A watchedBody finishes its call when it ends or is closed.
type watchedBody struct {
	io.ReadCloser
	call *call
}

// Read implements [io.Reader].
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.call.noteData(n)
	if errors.Is(err, io.EOF) {
		b.call.finish()
	} else if err != nil {
		err = b.call.explain(err)
	}
	return n, err
}

// Close implements [io.Closer].
func (b *watchedBody) Close() error {
	defer b.call.finish()
	return b.ReadCloser.Close()
}

// An upgradedBody is the connection after a switch of protocols. It finishes its call when it is
// closed.
type upgradedBody struct {
	io.ReadWriteCloser
	call *call
}

// Read implements [io.Reader].
func (b *upgradedBody) Read(p []byte) (int, error) {
	n, err := b.ReadWriteCloser.Read(p)
	b.call.noteData(n)
	return n, err
}

// Write implements [io.Writer].
func (b *upgradedBody) Write(p []byte) (int, error) {
	n, err := b.ReadWriteCloser.Write(p)
	b.call.noteData(n)
	return n, err
}

// Close implements [io.Closer].
func (b *upgradedBody) Close() error {
	defer b.call.finish()
	return b.ReadWriteCloser.Close()
}

// CloseWrite lets a reverse proxy pass on that its client has finished sending.
func (b *upgradedBody) CloseWrite() error {
	if conn, ok := b.ReadWriteCloser.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return http.ErrNotSupported
}
