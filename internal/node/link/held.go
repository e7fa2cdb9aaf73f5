package link

import (
	"context"
	"net"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Held is a stream that stays open without traffic, so that each side learns when the process of
// the other ends. One goroutine may read while another writes.
type Held struct{ stream *Stream }

// A tcpStream is a stream that a socket carries. Those in memory are none, and those of a user's
// transport need not be.
type tcpStream interface{ KeepAlive(time.Duration) }

const (
	// maxHeldMessage bounds the bytes of a message on a held stream.
	maxHeldMessage = MaxHeader + 256
	// heldWriteTime is the write timeout. It can be short, because the peer always reads and the
	// socket buffer has room.
	heldWriteTime = time.Second
	// heldKeepAlive is the TCP keep-alive interval. It stops firewalls from dropping an idle
	// stream, or detects that they have.
	heldKeepAlive = 25 * time.Second
)

// Hold opens a stream to a member, sends a message, and returns the answer. The stream outlives the
// context.
func (s *Streams) Hold(ctx context.Context, to swim.ID, question []byte) (*Held, Message, error) {
	conn, err := s.Dial(ctx, to.Addr().AddrPort())
	if err != nil {
		return nil, Message{}, err
	}
	s.count.Add(1)
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	opened, answer, err := s.beginHeld(conn, question)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		return nil, Message{}, err
	}
	if tcp, ok := conn.(tcpStream); ok {
		tcp.KeepAlive(heldKeepAlive)
	}
	return opened.Hold(), answer, nil
}

func (s *Streams) beginHeld(conn net.Conn, question []byte) (*Stream, Message, error) {
	opened, err := s.dial(conn)
	if err != nil {
		return nil, Message{}, broken(err)
	}
	if err := opened.write(question, nil, false); err != nil {
		return nil, Message{}, err
	}
	answer, err := opened.read(maxHeldMessage)
	return opened, answer, err
}

// Hold turns an accepted stream into a held stream, which has no deadline.
func (s *Stream) Hold() *Held {
	_ = s.conn.SetDeadline(time.Time{}) // If the connection is closed, the next read reports it.
	return &Held{s}
}

// HasKeysInUse reports whether the stream was opened after the latest change of the encryption
// keys.
func (s *Streams) HasKeysInUse(h *Held) bool { return h.stream.secrets == s.secrets.Load() }

// Read waits for the next message.
func (h *Held) Read() (Message, error) { return h.stream.read(maxHeldMessage) }

// Write sends a message. A message of [KindDone] ends the stream.
func (h *Held) Write(m Message) error {
	_ = h.stream.conn.SetWriteDeadline(time.Now().Add(heldWriteTime)) // If the transport has no deadlines, Close ends the write.
	return h.stream.write(AppendMessage(nil, m.Kind, m.From, m.To), m.Body, m.Kind == KindDone)
}

// Close ends the stream, and the calls that wait for it.
func (h *Held) Close() { _ = h.stream.conn.Close() }
