package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// These are the names under which other stores offer an expiry or a condition, in lower case and without separators.
var (
	expiryNames    = strings.Fields("ttl ttlseconds ttlms ex px expire expires expiry expiration expirationttl expiresin expiresat expireat maxage lease leaseid")
	conditionNames = strings.Fields("cas nx xx prevvalue prevexist previndex ifabsent ifexists ifnotexists ifmatch ifnonematch " +
		"ifunmodifiedsince expected expectedvalue expectedrevision oldvalue compare acquire release version revision options")
)

// CheckWriteOption returns an error if a field, parameter or header asks for something that maps cannot do.
func CheckWriteOption(name string) error {
	plain := strings.ToLower(strings.NewReplacer("_", "", "-", "").Replace(strings.TrimSpace(name)))
	switch {
	case slices.Contains(expiryNames, plain):
		return fmt.Errorf("%s is not supported, because entries of a map do not expire: "+
			"delete the key yourself, or register a service with a TTL", escape.Short(name))
	case slices.Contains(conditionNames, plain):
		return fmt.Errorf("%s is not supported, because a write to a map has no condition: "+
			"hold a lease while you read and write the key", escape.Short(name))
	}
	return nil
}

func (r *WriteRequest) check(f *fields) error {
	for _, name := range f.others {
		if err := CheckWriteOption(name); err != nil {
			return err
		}
	}
	if err := f.require("key"); err != nil {
		return err
	}
	if r.KeyBytes != nil {
		if string([]rune(string(r.KeyBytes))) != r.Key {
			return errors.New("key and key_bytes differ")
		}
		r.Key = string(r.KeyBytes)
	}
	if r.Deleted {
		// A client may delete an entry by sending it back as read, with its value. value_text alone suggests a mistake.
		if len(r.Value) == 0 && r.ValueText != nil && *r.ValueText != "" {
			return errors.New("deleted is true, and there is a value: give one of them")
		}
		return nil
	}
	return f.takeText("value", &r.Value, r.ValueText) // The value is optional, because release 0.2 omits an empty value.
}

func (*SyncRequest) check(f *fields) error { return f.onlyKnown() }

// NoSuchKey returns the warning for the deletion of a key that does not exist.
func NoSuchKey(key string) string {
	text := "there is no key " + escape.Short(key)
	if strings.ContainsAny(key, "*?") {
		text += ": a key is taken as it is, not as a pattern"
	}
	return text
}

// An ExportedEntry is an entry in an export of a map, with the line on which it begins.
type ExportedEntry struct {
	Line  int
	Key   string
	Value []byte // Value is nil for a deletion.
}

// ReadExport yields the entries of a text with JSON objects or lists of them. An error names its line and ends the sequence.
func ReadExport(content []byte) iter.Seq2[ExportedEntry, error] {
	return func(yield func(ExportedEntry, error) bool) {
		text, err := input.Text(content)
		if err != nil {
			yield(ExportedEntry{}, err)
			return
		}
		r := &exportReader{text: text, decoder: json.NewDecoder(bytes.NewReader(text)), line: 1}
		for {
			entry, err := r.next()
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				err = fmt.Errorf("line %d: %w", r.line, err)
			}
			if !yield(entry, err) || err != nil {
				return
			}
		}
	}
}

type exportReader struct {
	text     []byte
	decoder  *json.Decoder
	isInList bool
	offset   int // The latest token begins at this offset.
	line     int // The latest token is on this line.
}

var errCutOff = errors.New("the input ends in the middle of its JSON")

// next returns the next entry, or io.EOF at the end.
func (r *exportReader) next() (ExportedEntry, error) {
	for {
		rest := bytes.TrimLeft(r.text[r.decoder.InputOffset():], " \t\r\n,")
		offset := len(r.text) - len(rest)
		r.line += bytes.Count(r.text[r.offset:offset], []byte("\n"))
		r.offset = offset
		switch {
		case len(rest) == 0 && r.isInList:
			return ExportedEntry{}, errCutOff
		case len(rest) == 0:
			return ExportedEntry{}, io.EOF
		case rest[0] == '{':
			return r.object()
		case (r.isInList && rest[0] != ']') || (!r.isInList && rest[0] != '['):
			return ExportedEntry{}, errors.New(`an entry must be a JSON object, such as {"key":"rate","value_text":"100"}`)
		}
		if _, err := r.decoder.Token(); err != nil {
			return ExportedEntry{}, fmt.Errorf("this is not JSON: %w", err)
		}
		r.isInList = !r.isInList
	}
}

func (r *exportReader) object() (ExportedEntry, error) {
	var object json.RawMessage
	err := r.decoder.Decode(&object)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return ExportedEntry{}, errCutOff
	}
	if err != nil {
		return ExportedEntry{}, fmt.Errorf("the entry that begins here is not JSON: %w", err)
	}
	var req WriteRequest
	err = Decode(object, nil, &req)
	entry := ExportedEntry{Line: r.line, Key: req.Key}
	if !req.Deleted {
		entry.Value = append([]byte{}, req.Value...)
	}
	return entry, err
}
