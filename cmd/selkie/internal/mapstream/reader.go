// Package mapstream decodes the API's listings and streams of batches of a map entry by entry, so
// that its memory does not depend on their size.
package mapstream

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/replica"
)

// maxEntryBytes limits the JSON of one entry. A value appears once in base64, and once as a text in
// which a byte takes up to six.
const maxEntryBytes = 8 * replica.MaxMerged

// space holds the characters that JSON treats as white space.
const space = " \t\r\n"

var (
	errTooLong   = fmt.Errorf("an entry has more than %d bytes", maxEntryBytes)
	errEndOfLine = errors.New("a line ends in the middle of its JSON")
	errNoBatch   = errors.New("a line is not a batch of entries")
)

// A Reader reads a stream that has a [client.Batch] on each line. It is for one goroutine.
type Reader struct{ stream *bufio.Reader }

// NewReader returns a reader of the body of an answer.
func NewReader(body io.Reader) *Reader {
	return &Reader{stream: bufio.NewReaderSize(body, 64<<10)}
}

// Next calls visit for each entry of the next batch, and stops at its first error. The stream has
// no regular end, so the error wraps [io.ErrUnexpectedEOF] wherever it ends. Any other error of the
// reader means that the stream is malformed.
func (r *Reader) Next(visit func(client.Entry) error) error {
	if err := r.skipSpace(); err != nil {
		return err
	}
	l := &line{stream: r.stream}
	l.decoder = json.NewDecoder(l)
	return l.readBatch(visit)
}

// skipSpace skips the empty lines, which only show that the stream is alive.
func (r *Reader) skipSpace() error {
	for {
		c, err := r.stream.ReadByte()
		if err != nil {
			return brokenOff(err)
		}
		if strings.IndexByte(space, c) < 0 {
			return r.stream.UnreadByte()
		}
	}
}

// A line decodes one line of the stream, and is the input of its own decoder.
type line struct {
	stream  *bufio.Reader
	decoder *json.Decoder
	given   int64 // The decoder has received this many bytes.
	broken  error // It is set once the stream has broken off.
}

// Read implements [io.Reader]. It fails at the end of the line, and when the decoder holds too much
// that it has not decoded yet.
func (l *line) Read(p []byte) (int, error) {
	room := maxEntryBytes - int(l.given-l.decoder.InputOffset())
	if room <= 0 {
		return 0, errTooLong
	}
	next, err := l.stream.Peek(max(1, min(l.stream.Buffered(), len(p), room)))
	if err != nil {
		l.broken = brokenOff(err)
		return 0, l.broken
	}
	next, _, _ = bytes.Cut(next, []byte("\n"))
	if len(next) == 0 {
		return 0, errEndOfLine
	}
	n := copy(p, next)
	l.given += int64(n)
	return l.stream.Discard(n)
}

func (l *line) readBatch(visit func(client.Entry) error) error {
	if err := l.expect('{'); err != nil {
		return err
	}
	for l.decoder.More() {
		if err := l.readField(visit); err != nil {
			return err
		}
	}
	if err := l.expect('}'); err != nil {
		return err
	}
	return l.expectEnd()
}

// expectEnd fails if anything but white space follows the batch on its line. It does not ask
// [json.Decoder.More], whose answer after a failed read depends on the release of Go.
func (l *line) expectEnd() error {
	// Reading always ends with an error. If the stream has broken off, the next batch reports it.
	rest, _ := io.ReadAll(io.MultiReader(l.decoder.Buffered(), l))
	if len(bytes.Trim(rest, space)) > 0 {
		return l.explain(errNoBatch)
	}
	return nil
}

// readField skips any field but the entries, because a newer agent may send more.
func (l *line) readField(visit func(client.Entry) error) error {
	name, err := l.decoder.Token()
	if err != nil {
		return l.explain(err)
	}
	if name != "entries" {
		return l.explain(l.decoder.Decode(new(json.RawMessage)))
	}
	if err := l.expect('['); err != nil {
		return err
	}
	for l.decoder.More() {
		var e client.Entry
		if err := l.decoder.Decode(&e); err != nil {
			return l.explain(err)
		}
		if err := visit(e); err != nil {
			return err
		}
	}
	return l.expect(']')
}

func (l *line) expect(want json.Delim) error {
	token, err := l.decoder.Token()
	if err == nil && token != want {
		err = errNoBatch
	}
	return l.explain(err)
}

// explain blames an error of the decoder on the answer, unless that has merely broken off. In some
// releases of Go, the decoder does not pass on the error of its input.
func (l *line) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case l.broken != nil:
		return l.broken
	default:
		return fmt.Errorf("invalid answer: %w", err)
	}
}

func brokenOff(err error) error { return fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err) }
