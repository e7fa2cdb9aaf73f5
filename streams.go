package selkie

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/transport/sealed"
)

// streams opens streams to other members and accepts theirs. Each carries one message to the
// side that accepted it, and the answers back. It is nil if the transport has no streams.
type streams struct {
	*loop
	transport  StreamTransport
	secrets    atomic.Pointer[sealed.Streams] // of the keys in use
	maxMessage int                            // bytes

	count, refused atomic.Uint64
}

func newStreams(l *loop, transport StreamTransport, maxMessage int) *streams {
	most := max(maxMessage+maxIntroduction+maxAge, maxItems) + maxMessageHeader
	return &streams{loop: l, transport: transport, maxMessage: most}
}

// A member with too many streams may close ours before it has identified us. The message was not
// handled then, and is sent again.
const (
	streamTries = 10
	streamRest  = 20 * time.Millisecond // doubles a few times
)

// ask sends a message to a member and passes each answer to handle, the last one only if it has a
// body. It returns nil only if the member has confirmed the end.
func (s *streams) ask(ctx context.Context, to ID, question []byte, handle func(message) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("selkie: stream to %v: %w", to.Addr(), err)
		}
	}()
	if s == nil {
		return errors.ErrUnsupported
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.ctx, func() { cancel(ErrClosed) })()
	for try := range streamTries {
		if err = s.askOnce(ctx, to, question, handle); !errors.Is(err, errUnhandled) && !errors.Is(err, syscall.ECONNRESET) {
			break
		}
		select {
		case <-time.After(rand.N(streamRest << min(try, 4))):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return err
}

func (s *streams) askOnce(ctx context.Context, to ID, question []byte, handle func(message) error) error {
	conn, err := s.transport.Dial(ctx, to.Addr().AddrPort())
	if err != nil {
		return err
	}
	return s.converse(ctx, conn, question, func(m message) error {
		switch {
		case m.from.Addr() != to.Addr():
			return errMessage
		case m.kind == messageDone && len(m.body) == 0:
			return nil
		}
		return handle(m)
	})
}

// converse sends a message over a connection that we dialled, passes each answer to handle, and closes
// the connection. It returns nil only if the last answer confirmed the end.
func (s *streams) converse(ctx context.Context, conn net.Conn, question []byte, handle func(message) error) (err error) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	defer func() {
		if ctx.Err() != nil && err != nil {
			err = context.Cause(ctx)
		}
	}()
	s.count.Add(1)
	opened, err := dialled(conn, s.secrets.Load())
	if err != nil {
		return fmt.Errorf("%w: %w", errUnhandled, broken(err))
	}
	if b, ok := conn.(bounded); ok {
		b.Trust(int64(len(question)) + int64(s.maxMessage))
	}
	if err = opened.write(question, true); err == nil {
		err = opened.readRecord()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUnhandled, err)
	}
	for {
		m, err := opened.read(s.maxMessage)
		if err != nil {
			return err
		}
		if err := handle(m); err != nil || m.kind == messageDone {
			return err
		}
	}
}

// accept serves the streams of others until the node is closed.
func (s *streams) accept(serve func(net.Conn) error) {
	for {
		conn, err := s.transport.Accept()
		if err != nil {
			return
		}
		s.workers.Go(func() { // accept is a worker itself, so Close still waits for workers
			defer conn.Close()
			stop := context.AfterFunc(s.ctx, func() { conn.Close() })
			defer stop()
			switch err := serve(conn); {
			case err == nil:
				s.count.Add(1)
			case errors.Is(err, errDialled), s.ctx.Err() != nil: // nothing was refused
			default:
				s.refused.Add(1)
				s.log.Debug("stream broken off", "from", conn.RemoteAddr(), "error", err)
			}
		})
	}
}

// receive returns the message of a stream that was accepted, and the stream for the answers.
// It sends nothing to a dialler without the key. The error is a [strangerError] if that is
// the reason.
func (s *streams) receive(conn net.Conn) (*stream, message, error) {
	if _, ok := conn.(bounded); !ok {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second)) // then the other side sees to it
	}
	opened, err := accepted(conn, s.secrets.Load())
	if err != nil {
		return nil, message{}, err
	}
	if b, ok := conn.(bounded); ok && !b.Trust(int64(s.maxMessage)) {
		return nil, message{}, errTooMany
	}
	m, err := opened.read(s.maxMessage)
	if err != nil {
		return nil, message{}, err
	}
	// After an empty record, the message may have been handled.
	_, err = conn.Write(opened.records.Seal(nil, nil, false))
	return opened, m, err
}
