package link

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

// unkept is a message whose stream ends with its answer.
var unkept = Message{Kind: KindEntries, From: me, To: ann}

func TestAskRepeatsOnlyMessagesThatWereNotRead(t *testing.T) {
	done, pong := Message{Kind: KindDone, From: ann, To: me}, Message{Kind: KindPong, From: ann, To: me}
	for name, c := range map[string]struct {
		serve func(net.Conn)
		want  error
		dials int32
	}{
		"confirmed":      {answers(done), nil, 1},
		"refused":        {nil, syscall.ECONNREFUSED, 1},
		"closed at once": {func(net.Conn) {}, errUnhandled, streamTries},
		"closed before the receipt": {func(conn net.Conn) {
			s, _ := NewStreams(StreamsConfig{}, sealed.OpenStreams("")).accept(conn)
			s.read(100)
		}, errUnhandled, streamTries},
		"closed after the receipt": {answers(), errBroken, 1},
		"closed inside a record": {func(conn net.Conn) {
			answers()(conn)
			conn.Write([]byte{0})
		}, errBroken, 1},
		"answer is refused": {answers(pong, done), errTest, 1},
		"another member":    {answers(Message{Kind: KindDone, From: ben, To: me}), ErrMessage, 1},
		"silent": {func(conn net.Conn) {
			answers()(conn)
			io.Copy(io.Discard, conn)
		}, context.DeadlineExceeded, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &tap{serve: c.serve}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			assert.WantError(t, name, streamsOf(t.Context(), p).Ask(ctx, ann, Question{Head: unkept.bytes()}, func(Message) error { return errTest }), c.want)
			assert.Equal(t, name+": dials", p.dials.Load(), c.dials)
		})
	}
}

// resetting is a transport whose first stream is reset.
type resetting struct {
	*tap
	reset error
}

func (r resetting) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if r.dials.CompareAndSwap(0, 1) {
		return nil, r.reset
	}
	return r.tap.Dial(ctx, to)
}

func TestAskDialsAgainAfterAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := Message{Kind: KindDone, From: ann, To: me}
		for _, reset := range []error{syscall.ECONNRESET, windowsReset} {
			assert.Must(t, streamsOf(t.Context(), resetting{&tap{serve: answers(done)}, reset}).Ask(t.Context(), ann, Question{Head: unkept.bytes()}, nil))
		}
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
		p := &tap{}
		s := streamsOf(t.Context(), p)
		done := Message{Kind: KindDone, From: ann, To: me}
		p.serve = answers(done)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var conn trusted
		conn.Conn, _ = p.Dial(ctx, addrOf(ann))
		assert.Must(t, s.talk(ctx, &Stream{conn: &conn}, swim.ID{}, Question{Head: unkept.bytes()}, func(Message) error { cancel(); return nil }))
		assert.Equal(t, "streams", s.count.Load(), 1)
		assert.Equal(t, "bytes of the deadline", int(conn.size), len(done.bytes())+s.cfg.MaxMessage)
	})
}

func TestMessageOnAStreamHasALimit(t *testing.T) {
	pong := Message{Kind: KindPong, From: ann, To: me}.bytes()
	for _, c := range []struct {
		message []byte
		most    int
		want    error
	}{{pong, len(pong), nil}, {pong, len(pong) - 1, errBroken}, {nil, 1, ErrMessage}} {
		s := Stream{unread: append(binary.BigEndian.AppendUint32(nil, uint32(len(c.message))), c.message...), ended: true}
		_, err := s.read(c.most)
		assert.WantError(t, fmt.Sprint(len(c.message), " of ", c.most), err, c.want)
	}
}

func TestAcceptedStreamsAreCountedAndEndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := mem.NewNetwork().Listen(addrOf(me))
		assert.Must(t, err)
		defer conn.Close()
		ctx, end := context.WithCancel(t.Context())
		s, log := streamsOf(ctx, conn), &logBook{}
		var workers sync.WaitGroup
		s.cfg.Log, s.cfg.Go = log.logger(), workers.Go
		go s.Accept(func(conn net.Conn) error {
			_, err := io.ReadFull(conn, make([]byte, 1))
			return err
		})
		dial := func() net.Conn {
			opened, err := conn.Dial(t.Context(), addrOf(me))
			assert.Must(t, err)
			return opened
		}
		dial().Write([]byte{1})
		dial().Close()
		defer dial().Close()
		synctest.Wait()
		log.want(t, "stream broken off")
		end()
		workers.Wait()
		assert.Equal(t, "served and refused", []uint64{s.count.Load(), s.refused.Load()}, []uint64{1, 1})
	})
}

func TestOnlyAStreamThatTheOtherSideClosedIsADial(t *testing.T) {
	for err, want := range map[error]error{io.EOF: errDialled, os.ErrDeadlineExceeded: os.ErrDeadlineExceeded, net.ErrClosed: net.ErrClosed} {
		assert.WantError(t, err.Error(), orDialled(err), want)
	}
}

func TestStreamsAreKeptReplacedAndClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := Message{Kind: KindDone, From: ann, To: me}
		other := streamsOf(t.Context(), nil)
		p := &tap{serve: func(conn net.Conn) {
			other.Serve(conn, func(s *Stream, _ Message) error { return s.WriteAll([]Message{done}) })
		}}
		s := streamsOf(t.Context(), p)
		for i := range 10 {
			assert.Must(t, s.Ask(t.Context(), ann, Question{Head: done.bytes(), Payload: make([]byte, 50_000)}, nil))
			if i == 5 {
				assert.Must(t, s.kept.idle[0].conn.Close())
			}
		}
		assert.Equal(t, "streams", p.dials.Load(), 2)
		time.Sleep(3 * keptTime)
		assert.Equal(t, "held", other.held.Load(), 0)
	})
}
