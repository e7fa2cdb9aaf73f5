package mapstream

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/replica"
)

const sample = `{"snapshot":true,"newer":[{"key":"x"}],"entries":[{"key":"a"}, {"key":"]\n"}]}` + "\r\n\n" +
	`{"entries":[]}` + "\n" +
	`{"entries":[{"key":"c","newer":[1]}],"snapshot":false}` + "\n"

func readKeys(body io.Reader) (keys []string, err error) {
	r := NewReader(body)
	for err == nil {
		err = r.Next(func(e client.Entry) error {
			keys = append(keys, e.Key)
			return nil
		})
	}
	return keys, err
}

func TestEmptyLinesAndUnknownFieldsAreSkipped(t *testing.T) {
	for _, body := range []io.Reader{strings.NewReader(sample), iotest.OneByteReader(strings.NewReader(sample))} {
		keys, _ := readKeys(body)
		assert.Equal(t, "the keys", keys, []string{"a", "]\n", "c"})
	}
}

func TestStreamThatBreaksOffAnywhereIsNotMalformed(t *testing.T) {
	for length := range len(sample) + 1 {
		for _, end := range []error{io.EOF, io.ErrClosedPipe} {
			_, err := readKeys(io.MultiReader(strings.NewReader(sample[:length]), iotest.ErrReader(end)))
			assert.Equal(t, "a break after "+sample[:length], errors.Is(err, io.ErrUnexpectedEOF), true)
		}
	}
}

func TestMalformedLineIsNotABreak(t *testing.T) {
	for _, text := range []string{
		`<html>`, `[]`, `{"entries":{}}`, `{"entries":[7]}`, `{"entries":[{} {}]}`, `{"entries":[{},]}`,
		`{"entries":[`, `{"entries":[{"key":"a`, `{"entries":[]`, `{"entries":[]}x`, `{"entries":[{"value":"?"}]}`,
		`{"entries":[]} 7`, `{"entries":[]}{"entries":[]}`,
	} {
		_, err := readKeys(strings.NewReader(text + "\n" + sample))
		assert.Equal(t, "a break after "+text, errors.Is(err, io.ErrUnexpectedEOF), false)
	}
}

func TestLimitAppliesToEachEntryAndAdmitsTheLargest(t *testing.T) {
	long.Only(t)
	key := strings.Repeat("\xff", replica.MaxName)
	largest, err := json.Marshal(describe.Entry(selkie.Entry{Key: key, Value: make([]byte, replica.MaxMerged)}))
	assert.Must(t, err)
	tooLong := `{"key":"` + strings.Repeat("k", maxEntryBytes) + `"}`
	keys, err := readKeys(strings.NewReader(`{"entries":[` + strings.Repeat(string(largest)+",", 2) + tooLong + "]}\n"))
	assert.Equal(t, "the number of entries", len(keys), 2)
	assert.Equal(t, "the refusal", errors.Is(err, errTooLong), true)
}
