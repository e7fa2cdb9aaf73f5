package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestValuesStayTextOrAreMarkedAsBinary(t *testing.T) {
	for value, want := range map[string]Entry{
		"":                          {},
		"Sale! Now $5":              {Value: "Sale! Now $5"},
		"<b>\x1b[2J\u202e\u3164\nb": {Value: `<b>\x1b[2J\u202e\u3164` + "\nb"},
		"a\tb\\t":                   {Value: "a\tb\\t"},
		"\x08\x01":                  {Value: "08 01", Binary: true},
		strings.Repeat("\xff", 25):  {Value: strings.Repeat("ff ", 23) + "ff", Binary: true, Cut: true},
		strings.Repeat("€", 400):    {Value: strings.Repeat("€", 333), Cut: true},
	} {
		want.Key, want.Bytes = `a\nb\xff`, len(value)
		want.KeyEscaped = true
		assert.Equal(t, "the entry", describeEntry("a\nb\xff", []byte(value), ""), want)
	}
}

func TestPagesOfAMap(t *testing.T) {
	entries := func(yield func(string, []byte) bool) {
		for i := range 120 {
			yield(fmt.Sprintf("Key%03d", i), nil)
		}
	}
	for _, c := range []struct {
		find   string
		offset int
		want   string
	}{
		{"", 0, "50 of 120 from 0: Key000"},
		{"", 50, "50 of 120 from 50: Key050"},
		{"", 5000, "20 of 120 from 100: Key100"},
		{"key11", 50, "10 of 10 from 0: Key110"},
	} {
		page := PageOfMap("m", entries, MapQuery{Find: []string{c.find}, Offset: c.offset})
		assert.Equal(t, "the page", fmt.Sprintf("%d of %d from %d: %s", len(page.Entries), page.Matches, page.Offset, page.Entries[0].Key), c.want)
	}
}

func TestKeysAreFoundAsTheyAreShown(t *testing.T) {
	for key, find := range map[string]string{
		"10\u00a0KG":    "0 kg",
		"東京\u3000本社":    "京\u3000本",
		"می\u200cخواهم": "میخواهم",
		"a\x1bb":        `a\x1b`,
	} {
		entries := func(yield func(string, []byte) bool) { _ = yield(key, nil) && yield("other", nil) }
		assert.Equal(t, "the matches of "+find, PageOfMap("m", entries, MapQuery{Find: []string{find}}).Matches, 1)
	}
}
