package link

import (
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/transport/sealed"
)

// A Stream carries messages over a [net.Conn]. Each message follows its 4-byte length, in as many
// sealed records as it needs.
type Stream struct {
	conn    net.Conn
	records records
	unread  []byte // unread has the decrypted bytes that no message has consumed yet.
	sealed  []byte // sealed is the part of memory that is received but not yet decrypted.
	memory  []byte
	length  int                // length is the size of the latest message.
	ended   bool               // the last record was read
	isKept  bool               // Our answers do not end the stream.
	secrets *[]*sealed.Streams // These secrets were in use when the stream began.

	isPipe   bool        // A message is valid only until the next one is read.
	hasHeard atomic.Bool // Bytes have arrived since a pipe last looked.

	watchdog  *watchdog // watchdog guards the current question, and may be nil.
	began     time.Time // began is when the latest incoming message began.
	allowance int       // The deadline of an accepted stream allows for this many bytes. A dialled stream has zero.
}

// IsKept reports whether a stream that we have accepted may carry further messages.
func (s *Stream) IsKept() bool { return s.isKept }

// Source returns the peer's IP address. It is zero if the transport does not use IP addresses.
func (s *Stream) Source() netip.Addr {
	at, _ := netip.ParseAddrPort(s.conn.RemoteAddr().String())
	return at.Addr().Unmap()
}

// Transit returns the time since the latest incoming message began to arrive.
func (s *Stream) Transit() time.Duration { return time.Since(s.began) }

func random(b []byte) { crand.Read(b) } // crypto/rand.Read never fails.

// writeMemory is what one write needs: the content of its first record, and the sealed records.
type writeMemory struct{ first, out []byte }

var writeMemories = sync.Pool{New: func() any { return new(writeMemory) }}

const (
	firstRecord = 4 << 10   // This many bytes of the body share a record with the header.
	writeSize   = 128 << 10 // This many bytes are collected for one write.

	minRead, maxRead = 512, 80 << 10 // These bound the read buffer. A held stream keeps minRead bytes for its lifetime.
)

// write sends head and body as one message. If last is set, nothing can be sent afterwards.
func (s *Stream) write(head, body []byte, last bool) error {
	m := writeMemories.Get().(*writeMemory)
	defer writeMemories.Put(m)
	if len(body) == 0 {
		head, body = body, head
	}
	if len(body) > writeSize { // Growing step by step would copy the records several times.
		m.out = slices.Grow(m.out[:0], writeSize+2*sealed.MaxRecord)
	}
	size := min(len(body), firstRecord)
	m.first = binary.BigEndian.AppendUint32(m.first[:0], uint32(len(head)+len(body)))
	m.first = append(append(m.first, head...), body[:size]...)
	body = body[size:]
	for m.out = s.records.Seal(m.out[:0], m.first, last && len(body) == 0); ; m.out = m.out[:0] {
		for len(body) > 0 && len(m.out) < writeSize {
			size = min(len(body), sealed.MaxRecord)
			m.out = s.records.Seal(m.out, body[:size], last && size == len(body))
			body = body[size:]
		}
		_, err := s.conn.Write(m.out)
		if s.watchdog.feed(); err != nil || len(body) == 0 {
			return err
		}
		s.renewDeadline()
	}
}

// Write sends the only answer to a message, and ends the stream unless it is kept.
func (s *Stream) Write(head, body []byte) error { return s.write(head, body, !s.isKept) }

// WriteAll sends some messages, and ends the stream unless it is kept.
func (s *Stream) WriteAll(messages []Message) error {
	for i, m := range messages {
		if err := s.write(AppendMessage(nil, m.Kind, m.From, m.To), m.Body, !s.isKept && i == len(messages)-1); err != nil {
			return err
		}
	}
	return nil
}

// read returns the next message, or an error if it is longer than most bytes. Memory grows with the
// bytes that were received in this message or the one before, not with the declared length.
func (s *Stream) read(most int) (Message, error) {
	for len(s.unread) < 4 {
		if err := s.readRecord(); err != nil {
			return Message{}, err
		}
	}
	length := int64(binary.BigEndian.Uint32(s.unread))
	if length > int64(most) {
		return Message{}, fmt.Errorf("%w: a message of %d bytes, of at most %d", errBroken, length, most)
	}
	previous := s.length
	s.length = int(length)
	for int64(len(s.unread)) < 4+length {
		have := len(s.unread)
		if cap(s.unread) < min(4+int(length), have+sealed.MaxRecord) {
			s.unread = slices.Grow(s.unread, min(4+int(length), max(16*have, writeSize, 4+previous))-have)
		}
		if err := s.readRecord(); err != nil {
			return Message{}, err
		}
		if len(s.unread)-have == sealed.MaxRecord {
			s.renewDeadline()
		}
	}
	m, ok := ReadMessage(s.unread[4 : 4+length])
	switch {
	case int64(len(s.unread)) > 4+length:
		s.unread = s.unread[4+length:]
	case s.isPipe && cap(s.unread) <= 2*writeSize:
		s.unread = s.unread[:0]
	default:
		s.unread = nil // The buffer now belongs to the message.
	}
	if !ok {
		return Message{}, ErrMessage
	}
	return m, nil
}

// readRecord reads and opens one record.
func (s *Stream) readRecord() error {
	if s.ended {
		return errBroken
	}
	b, err := s.take(sealed.RecordHeader)
	if err != nil {
		return err
	}
	head := [sealed.RecordHeader]byte(b)
	size, err := s.records.Body(head)
	if err != nil {
		return err
	}
	body, err := s.take(size)
	if err != nil {
		return err
	}
	payload, last, err := s.records.Open(head, body)
	s.unread, s.ended = append(s.unread, payload...), last
	return err
}

// take returns the next bytes of the connection, which are valid until the next call. It reads
// ahead, and further on a stream with large records, but not far beyond the length of the latest
// message.
func (s *Stream) take(size int) ([]byte, error) {
	if len(s.sealed) < size {
		if want := min(max(5*size, minRead), max(size, s.length)+minRead, maxRead); len(s.memory) < want {
			s.memory = make([]byte, min(max(want, 2*len(s.memory)), maxRead))
		}
		have := copy(s.memory, s.sealed)
		more, err := io.ReadAtLeast((*watchedReader)(s), s.memory[have:], size-have)
		if s.sealed = s.memory[:have+more]; err != nil {
			return nil, broken(err)
		}
	}
	b := s.sealed[:size]
	s.sealed = s.sealed[size:]
	return b, nil
}

// A watchedReader reads the connection of a stream, and counts any byte as progress. On a narrow
// link, a whole record can take many seconds.
type watchedReader Stream

func (r *watchedReader) Read(b []byte) (int, error) {
	size, err := r.conn.Read(b)
	if size > 0 {
		r.watchdog.feed()
		r.hasHeard.Store(true)
	}
	return size, err
}

// ErrClosedByPeer is the error of a stream that the other side's system has closed, without an
// announcement. A stream that was reset or has timed out has another error.
var ErrClosedByPeer = fmt.Errorf("%w", errBroken)

// broken turns an end that was not announced into an error.
func broken(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrClosedByPeer
	}
	return err
}

// errDialled is the error of a stream that was opened only to see whether this process listens.
var errDialled = errors.New("selkie: closed before anything was said")

// orDialled returns errDialled in place of the error of a stream on which nothing has come yet,
// if the other side closed it.
func orDialled(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed) {
		return err
	}
	return errDialled
}
