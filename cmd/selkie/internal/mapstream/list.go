package mapstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/selkie-go/selkie/client"
)

var errNoList = errors.New("it is not a list of entries")

// ReadList calls visit for each entry of a JSON list, and stops at its first error. If the list is
// cut off, the error wraps [io.ErrUnexpectedEOF]. Any other error of its own means that the list is
// malformed.
func ReadList(body io.Reader, visit func(client.Entry) error) error {
	l := &list{body: body}
	l.decoder = json.NewDecoder(l)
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
	if err := l.expect(']'); err != nil {
		return err
	}
	if _, err := l.decoder.Token(); !errors.Is(err, io.EOF) {
		return l.explain(errNoList)
	}
	return nil
}

// A list decodes one answer, and is the input of its own decoder.
type list struct {
	body    io.Reader
	decoder *json.Decoder
	given   int64 // The decoder has received this many bytes.
	ended   error // It is set once the decoder has asked for more than the body has.
}

// Read implements [io.Reader]. It fails when the decoder holds too much that it has not decoded yet.
func (l *list) Read(p []byte) (int, error) {
	room := maxEntryBytes - int(l.given-l.decoder.InputOffset())
	if room <= 0 {
		return 0, errTooLong
	}
	n, err := l.body.Read(p[:min(len(p), room)])
	l.given += int64(n)
	if n > 0 {
		return n, nil // The next read repeats the error.
	}
	l.ended = err
	return 0, err
}

func (l *list) expect(want json.Delim) error {
	token, err := l.decoder.Token()
	if err != nil {
		return l.explain(err)
	}
	if token != want {
		return l.explain(errNoList)
	}
	return nil
}

// explain blames an error of the decoder on the answer, unless that has merely broken off.
func (l *list) explain(err error) error {
	if l.ended != nil {
		return brokenOff(l.ended)
	}
	return fmt.Errorf("invalid answer: %w", err)
}
