package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/input"
)

// An ExportedEntry is an entry in an export of a map, with the line on which it begins.
type ExportedEntry struct {
	Line  int
	Key   string
	Value []byte // Value is nil for a deletion.
	// KnowsBase64 says that the entry has value_text, key_bytes or Consul's flags. Whoever wrote it
	// then knows that value is in base64, which many plain words are too.
	KnowsBase64 bool
}

// maxExportedEntry limits the JSON of one entry. The largest value takes under 500 KiB with its
// escapes and its copy in base64.
const maxExportedEntry = 4 << 20

// ReadExport yields the entries of a text with JSON objects or lists of them. It keeps only one
// entry in memory. An error ends the sequence, and names its line unless the text cannot be read.
func ReadExport(content io.Reader) iter.Seq2[ExportedEntry, error] {
	return func(yield func(ExportedEntry, error) bool) {
		text, err := input.TextReader(content)
		if err != nil {
			yield(ExportedEntry{}, err)
			return
		}
		r := &exportReader{text: bufio.NewReader(text), line: 1}
		for {
			entry, err := r.next()
			if errors.Is(err, io.EOF) {
				return
			}
			if !yield(entry, err) || err != nil {
				return
			}
		}
	}
}

// A place says what an exportReader has read last.
type place uint8

const (
	outsideOfList place = iota
	afterBracket
	afterElement
	afterComma
)

type exportReader struct {
	text   *bufio.Reader
	line   int // The next byte is on this line.
	place  place
	object []byte // The buffer is used for one entry after the other.
}

var (
	errCutOff    = errors.New("the input ends in the middle of its JSON")
	errNoObject  = errors.New(`an entry must be a JSON object, such as {"key":"rate","value_text":"100"}`)
	errNoComma   = errors.New("the entry that begins here is not JSON: a comma must precede it in a list")
	errOddComma  = errors.New("this is not JSON: a comma belongs between two entries of a list")
	errHugeEntry = errors.New("the entry that begins here is far larger than a value may be")
	errNoValue   = errors.New(`the entry has no value: write "value_text":"" for an empty one, or "deleted":true`)
)

func atLine(line int, err error) error { return fmt.Errorf("line %d: %w", line, err) }

func (r *exportReader) readByte() (byte, error) {
	b, err := r.text.ReadByte()
	if b == '\n' {
		r.line++
	}
	return b, err
}

// next returns the next entry, or io.EOF at the end.
func (r *exportReader) next() (ExportedEntry, error) {
	for {
		b, err := r.readByte()
		switch {
		case errors.Is(err, io.EOF) && r.place != outsideOfList:
			return ExportedEntry{}, atLine(r.line, errCutOff)
		case err != nil:
			return ExportedEntry{}, err
		}
		if err := r.advance(b); err != nil {
			return ExportedEntry{}, atLine(r.line, err)
		}
		if b == '{' {
			return r.entry()
		}
	}
}

// advance takes a byte between two entries, or the first byte of an entry.
func (r *exportReader) advance(b byte) error {
	switch {
	case b == ' ' || b == '\t' || b == '\r' || b == '\n':
	case (b == '{' || b == ',') && r.place == outsideOfList:
	case b == '{' && r.place == afterElement:
		return errNoComma
	case b == '{':
		r.place = afterElement
	case b == '[' && r.place == outsideOfList:
		r.place = afterBracket
	case b == ',' && r.place == afterElement:
		r.place = afterComma
	case b == ',', b == ']' && r.place == afterComma:
		return errOddComma
	case b == ']' && r.place != outsideOfList:
		r.place = outsideOfList
	default:
		return errNoObject
	}
	return nil
}

// entry reads the entry whose opening brace has just been read.
func (r *exportReader) entry() (ExportedEntry, error) {
	line := r.line
	err := r.readObject()
	switch {
	case errors.Is(err, io.EOF):
		return ExportedEntry{}, atLine(line, r.whyMalformed(errCutOff))
	case errors.Is(err, errHugeEntry):
		return ExportedEntry{}, atLine(line, r.whyMalformed(whyForeign(r.object, errHugeEntry)))
	case err != nil:
		return ExportedEntry{}, err
	}
	entry, err := decodeExported(r.object)
	if err != nil {
		return ExportedEntry{}, atLine(line, r.whyMalformed(whyForeign(r.object, err)))
	}
	entry.Line = line
	return entry, nil
}

// readObject reads up to the brace that closes the current object.
func (r *exportReader) readObject() error {
	r.object = append(r.object[:0], '{')
	var isInString, isEscaped bool
	for depth := 1; depth > 0; {
		b, err := r.readByte()
		if err != nil {
			return err
		}
		if len(r.object) == maxExportedEntry {
			return errHugeEntry
		}
		r.object = append(r.object, b)
		switch {
		case isEscaped:
			isEscaped = false
		case isInString && b == '\\':
			isEscaped = true
		case b == '"':
			isInString = !isInString
		case !isInString && b == '{':
			depth++
		case !isInString && b == '}':
			depth--
		}
	}
	return nil
}

// whyMalformed returns the first syntax error of the current object, such as a missing quote that
// has hidden its end. Without one, it returns the given error.
func (r *exportReader) whyMalformed(otherwise error) error {
	err := json.NewDecoder(bytes.NewReader(r.object)).Decode(new(json.RawMessage))
	if err == nil || errors.Is(err, io.ErrUnexpectedEOF) {
		return otherwise
	}
	return fmt.Errorf("the entry that begins here is not JSON: %w", err)
}

// decodeExported reads an entry as a write. Unlike a write to the API, it must have a value.
func decodeExported(object []byte) (ExportedEntry, error) {
	var req WriteRequest
	f := fieldsOf(&req)
	if err := f.decode(object, nil, &req); err != nil {
		return ExportedEntry{}, err
	}
	isOfConsul := slices.ContainsFunc(f.others, func(name string) bool { return strings.EqualFold(name, "flags") })
	entry := ExportedEntry{Key: req.Key, KnowsBase64: isOfConsul || f.has("value_text") || f.has("key_bytes")}
	if req.Deleted {
		return entry, nil
	}
	if !f.has("value") && !f.has("value_text") {
		return ExportedEntry{}, errNoValue
	}
	entry.Value = append([]byte{}, req.Value...)
	return entry, nil
}
