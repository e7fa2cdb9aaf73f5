// Package input reads text and addresses as people and their editors write them. The library, the
// API and the commands share it, so that a form that one of them takes works in all.
package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

// Text returns b without a byte order mark, and converted to UTF-8 if it is UTF-16. Without a mark,
// UTF-16 is recognised by the zero byte of a first character in ASCII. Other bytes are returned as
// they are.
func Text(b []byte) ([]byte, error) {
	mark, order, err := encodingOf(b)
	if err != nil {
		return nil, err
	}
	if order == nil {
		return b[mark:], nil
	}
	text, err := io.ReadAll(newUTF16Reader(bytes.NewReader(b[mark:]), order))
	if err != nil {
		return nil, err
	}
	return text, nil
}

// TextReader is like [Text] for a stream, of which it reads the first bytes.
func TextReader(r io.Reader) (io.Reader, error) {
	buffered := bufio.NewReader(r)
	head, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	mark, order, err := encodingOf(head)
	if err != nil {
		return nil, err
	}
	var rest io.Reader = buffered
	if len(head) < 4 {
		rest = bytes.NewReader(head[mark:]) // A terminal would not report the end a second time.
	} else {
		_, _ = buffered.Discard(mark) // The mark is in the buffer.
	}
	if order == nil {
		return rest, nil
	}
	return newUTF16Reader(rest, order), nil
}

// encodingOf returns the length of the byte order mark with which b begins, and the byte order if
// the text is UTF-16.
func encodingOf(b []byte) (mark int, order binary.ByteOrder, err error) {
	has := func(mark string) bool { return bytes.HasPrefix(b, []byte(mark)) }
	switch {
	case has("\xff\xfe\x00\x00"), has("\x00\x00\xfe\xff"):
		return 0, nil, errors.New("the text is in UTF-32: save it as UTF-8")
	case has("\xef\xbb\xbf"):
		return 3, nil, nil
	case has("\xff\xfe"):
		return 2, binary.LittleEndian, nil
	case has("\xfe\xff"):
		return 2, binary.BigEndian, nil
	case len(b) >= 2 && b[0] != 0 && b[1] == 0:
		return 0, binary.LittleEndian, nil
	case len(b) >= 2 && b[0] == 0 && b[1] != 0:
		return 0, binary.BigEndian, nil
	}
	return 0, nil, nil
}
