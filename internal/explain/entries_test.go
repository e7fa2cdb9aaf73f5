package explain

import (
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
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

func withoutValues(keys iter.Seq[string]) MapSource {
	return MapSource{Keys: keys, Get: func(string) ([]byte, bool) { return nil, true }}
}

func TestPagesAreSortedWhateverTheOrderOfTheKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 49, 50, 51, 99, 100, 101, 200, 1234} {
		var keys []string
		for _, i := range random.Perm(size) {
			keys = append(keys, fmt.Sprint(i))
		}
		sorted := slices.Sorted(slices.Values(keys))
		for _, offset := range []int{0, 49, 50, 75, 100, 600, 1200, math.MaxInt32} {
			page := PageOfMap("m", withoutValues(slices.Values(keys)), MapQuery{Offset: offset})
			var got []string
			for _, e := range page.Entries {
				got = append(got, e.Key)
			}
			first := min(offset, max(size-1, 0)) / 50 * 50
			want := fmt.Sprint(size, first, sorted[first:min(first+50, size)])
			assert.Equal(t, fmt.Sprint("the page at ", offset), fmt.Sprint(page.Matches, page.Offset, got), want)
		}
	}
}

func TestAPageLeavesOutAKeyThatIsDeletedMeanwhile(t *testing.T) {
	get := func(key string) ([]byte, bool) { return nil, key != "a" }
	page := PageOfMap("m", MapSource{Keys: slices.Values([]string{"b", "a"}), Get: get}, MapQuery{})
	assert.Equal(t, "the entries", page.Entries, []Entry{{Key: "b"}})
}

func TestPagesOfAMap(t *testing.T) {
	keys := func(yield func(string) bool) {
		for i := range 120 {
			yield(fmt.Sprintf("Key%03d", i))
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
		page := PageOfMap("m", withoutValues(keys), MapQuery{Find: []string{c.find}, Offset: c.offset})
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
		keys := slices.Values([]string{key, "other"})
		assert.Equal(t, "the matches of "+find, PageOfMap("m", withoutValues(keys), MapQuery{Find: []string{find}}).Matches, 1)
	}
}
