package selkie

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestAskRepeatsOnlyMessagesThatWereNotRead(t *testing.T) {
	done, pong := message{messageDone, ann, me, nil}, message{messagePong, ann, me, nil}
	for name, c := range map[string]struct {
		serve func(net.Conn)
		want  error
		dials int32
	}{
		"confirmed":      {answers(done), nil, 1},
		"refused":        {nil, syscall.ECONNREFUSED, 1},
		"closed at once": {func(net.Conn) {}, errUnhandled, streamTries},
		"closed before the receipt": {func(conn net.Conn) {
			s, _ := accepted(conn, sealed.OpenStreams(""))
			s.read(100)
		}, errUnhandled, streamTries},
		"closed after the receipt": {answers(), errBroken, 1},
		"closed inside a record": {func(conn net.Conn) {
			answers()(conn)
			conn.Write([]byte{0})
		}, errBroken, 1},
		"answer is refused": {answers(pong, done), errTest, 1},
		"another member":    {answers(message{messageDone, ben, me, nil}), errMessage, 1},
		"silent": {func(conn net.Conn) {
			answers()(conn)
			io.Copy(io.Discard, conn)
		}, context.DeadlineExceeded, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, p := idleRequests(t)
			p.serve = c.serve
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			wantError(t, name, r.streams.ask(ctx, ann, pong.bytes(), func(message) error { return errTest }), c.want)
			equal(t, name+": dials", p.dials.Load(), c.dials)
		})
	}
}

// resetting is a transport whose first stream is reset.
type resetting struct{ *tap }

func (r resetting) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if r.dials.CompareAndSwap(0, 1) {
		return nil, syscall.ECONNRESET
	}
	return r.tap.Dial(ctx, to)
}

func TestAskDialsAgainAfterAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := message{messageDone, ann, me, nil}
		must(t, streamsOf(idleLoop(t), resetting{&tap{serve: answers(done)}}).ask(t.Context(), ann, done.bytes(), nil))
	})
}

// A trusted connection keeps the argument of Trust.
type trusted struct {
	net.Conn
	size int64
}

func (c *trusted) Trust(size int64) bool {
	c.size = size
	return true
}

func TestConfirmedStreamSucceedsEvenIfItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := idleRequests(t)
		done := message{messageDone, ann, me, nil}
		p.serve = answers(done)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var conn trusted
		conn.Conn, _ = p.Dial(ctx, addrOf(ann))
		must(t, r.streams.converse(ctx, &conn, done.bytes(), func(message) error { cancel(); return nil }))
		equal(t, "streams", r.streams.count.Load(), 1)
		equal(t, "bytes of the deadline", int(conn.size), len(done.bytes())+r.streams.maxMessage)
	})
}

func TestMessageOnAStreamHasALimit(t *testing.T) {
	pong := message{messagePong, ann, me, nil}.bytes()
	for _, c := range []struct {
		message []byte
		most    int
		want    error
	}{{pong, len(pong), nil}, {pong, len(pong) - 1, errBroken}, {nil, 1, errMessage}} {
		s := stream{unread: append(binary.BigEndian.AppendUint32(nil, uint32(len(c.message))), c.message...), ended: true}
		_, err := s.read(c.most)
		wantError(t, fmt.Sprint(len(c.message), " of ", c.most), err, c.want)
	}
}

func TestAcceptedStreamsAreCountedAndEndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := mem.NewNetwork().Listen(addrOf(me))
		must(t, err)
		defer conn.Close()
		s := streamsOf(idleLoop(t), conn)
		log := logOf(&s.log, slog.LevelDebug)
		go s.accept(func(conn net.Conn) error {
			_, err := io.ReadFull(conn, make([]byte, 1))
			return err
		})
		dial := func() net.Conn {
			opened, err := conn.Dial(t.Context(), addrOf(me))
			must(t, err)
			return opened
		}
		dial().Write([]byte{1})
		dial().Close()
		defer dial().Close()
		synctest.Wait()
		log.want(t, "stream broken off")
		s.end()
		s.workers.Wait()
		equal(t, "served and refused", []uint64{s.count.Load(), s.refused.Load()}, []uint64{1, 1})
	})
}
