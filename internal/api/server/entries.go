package server

import (
	"bytes"
	"encoding/json"
	"io"
	"unicode/utf8"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/escape"
)

// This file encodes the entries of maps. It allocates little, because an agent collects its garbage
// often, and each collection visits all entries.

// A shownEntry has the JSON of a client.Entry, but needs no copy of the value for its text.
type shownEntry struct {
	Key       string     `json:"key"`
	Value     []byte     `json:"value,omitempty"`
	ValueText *plainText `json:"value_text,omitempty"`
	Deleted   bool       `json:"deleted,omitempty"`
	KeyBytes  []byte     `json:"key_bytes,omitempty"`
}

// A plainText is encoded as a string instead of in base64.
type plainText []byte

// MarshalText implements [encoding.TextMarshaler].
func (t *plainText) MarshalText() ([]byte, error) { return *t, nil }

func showEntry(e selkie.Entry) *shownEntry {
	shown := new(shownEntry)
	shown.set(e)
	return shown
}

func (s *shownEntry) set(e selkie.Entry) {
	*s = shownEntry{Value: e.Value, Deleted: e.Value == nil}
	s.Key, s.KeyBytes = describe.Key(e.Key)
	if !s.Deleted && utf8.Valid(e.Value) {
		s.ValueText = (*plainText)(&s.Value)
	}
}

// entryChunk is how many bytes of entries are collected for one write.
const entryChunk = 2 << 10

// writeEntries writes entries with commas between them, after an opening text and before a closing
// one. It encodes them in chunks, because the JSON is several times as large as the map.
func writeEntries(w io.Writer, opening string, entries []selkie.Entry, closing string) error {
	chunk := bytes.NewBufferString(opening)
	encoder := json.NewEncoder(escape.JSON(chunk))
	var shown shownEntry
	for i, e := range entries {
		if i > 0 {
			chunk.WriteByte(',')
		}
		shown.set(e)
		if err := encoder.Encode(&shown); err != nil {
			return err
		}
		chunk.Truncate(chunk.Len() - 1) // The encoder has added a newline.
		if chunk.Len() < entryChunk {
			continue
		}
		if _, err := chunk.WriteTo(w); err != nil {
			return err
		}
	}
	chunk.WriteString(closing)
	_, err := chunk.WriteTo(w)
	return err
}
