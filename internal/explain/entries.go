package explain

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/selkie-go/selkie/internal/escape"
)

const (
	maxMaps        = 200
	entriesPerPage = 50
	maxShownText   = 1000 // At most this many bytes of a value are shown at first.
	maxShownBinary = 24
)

// A MapList lists up to maxMaps shared maps of a cluster, sorted by name.
type MapList struct {
	Maps []Map `json:"maps"`
	More int   `json:"more"` // This many maps are left out.
	// Incomplete says why the cluster may have further maps and keys.
	Incomplete string `json:"incomplete,omitempty"`
}

// A Map has the name of a map and its number of keys.
type Map struct {
	Name  string `json:"name"`  // Name is unescaped, for use in requests.
	Shown string `json:"shown"` // Shown is the name with escapes.
	Keys  int    `json:"keys"`
}

// ListMaps describes maps, given the number of keys of each.
func ListMaps(keys map[string]int) MapList {
	names := slices.Sorted(maps.Keys(keys))
	list := MapList{Maps: []Map{}, More: max(0, len(names)-maxMaps)}
	for _, name := range names[:min(len(names), maxMaps)] {
		list.Maps = append(list.Maps, Map{name, escape.Plain(name), keys[name]})
	}
	return list
}

// A MapPage has some of the entries of a map that match a search.
type MapPage struct {
	Shown   string  `json:"shown"` // Shown is the map's name with escapes.
	Entries []Entry `json:"entries"`
	Offset  int     `json:"offset"`
	PerPage int     `json:"per_page"`
	Matches int     `json:"matches"`
}

// An Entry is a key with the beginning of its value. Both have escapes for what cannot be printed.
type Entry struct {
	Key    string `json:"key"`
	Value  string `json:"value"` // A binary value is in hexadecimal.
	Bytes  int    `json:"bytes"`
	Binary bool   `json:"binary,omitempty"`
	Cut    bool   `json:"cut,omitempty"`

	// KeyEscaped tells a key with a tab from one that has a backslash and a t.
	KeyEscaped bool `json:"key_escaped,omitempty"`
}

// A MapQuery chooses a page of a map.
type MapQuery struct {
	Find   []string // The keys contain one of these texts, if any, as [escape.Fold] compares them.
	Offset int
	Whole  string // The value of this key is not cut. The key is written as in an [Entry].
}

// A MapSource gives access to a map, which may change meanwhile.
type MapSource struct {
	Keys iter.Seq[string] // The keys may come in any order.
	Size int              // Size is about the number of keys.
	Get  func(key string) (value []byte, exists bool)
}

// PageOfMap returns the page at the query's offset, or else the last page, of the entries that
// match it, sorted by key. It looks at every key, but sorts only those up to the page.
func PageOfMap(name string, source MapSource, query MapQuery) MapPage {
	page := MapPage{Shown: escape.Plain(name), Entries: []Entry{}, PerPage: entriesPerPage}
	var texts []string
	for _, text := range query.Find {
		texts = append(texts, escape.Fold(text))
	}
	// The limit keeps the sums within an int of 32 bits.
	offset := min(query.Offset, math.MaxInt32/4) / entriesPerPage * entriesPerPage
	lowest := lowestKeys{count: max(offset, 0) + entriesPerPage}
	lowest.keys = make([]string, 0, min(2*lowest.count, source.Size))
	for key := range source.Keys {
		if len(texts) == 0 || slices.ContainsFunc(texts, func(find string) bool { return keyContains(key, find) }) {
			page.Matches++
			lowest.add(key)
		}
	}
	lowest.trim()
	page.Offset = max(len(lowest.keys)-1, 0) / entriesPerPage * entriesPerPage
	for _, key := range lowest.keys[page.Offset:] {
		if value, exists := source.Get(key); exists {
			page.Entries = append(page.Entries, describeEntry(key, value, query.Whole))
		}
	}
	return page
}

// A lowestKeys finds the lowest count of any number of keys, and holds at most twice as many.
type lowestKeys struct {
	count    int
	keys     []string
	hasBound bool // Keys were dropped, and so is any that sorts after keys[count-1].
}

func (l *lowestKeys) add(key string) {
	if l.hasBound && key > l.keys[l.count-1] {
		return
	}
	l.keys = append(l.keys, key)
	if len(l.keys) == 2*l.count {
		l.trim()
		l.hasBound = true
	}
}

// trim leaves only the lowest keys, in order.
func (l *lowestKeys) trim() {
	slices.Sort(l.keys)
	l.keys = l.keys[:min(len(l.keys), l.count)]
}

// keyContains reports whether a key contains a folded text, which may have the escapes that the
// reader sees.
func keyContains(key, find string) bool {
	return find == "" || strings.Contains(escape.Fold(key), find) ||
		strings.Contains(find, `\`) && strings.Contains(escape.Fold(escape.Visible(key)), find)
}

func describeEntry(key string, value []byte, whole string) Entry {
	e := Entry{Key: cmp.Or(escape.Visible(key), `""`), Bytes: len(value), Binary: isBinary(value)}
	e.KeyEscaped = key != "" && e.Key != key
	most := maxShownText
	if e.Binary {
		most = maxShownBinary
	}
	e.Cut = len(value) > most && e.Key != whole
	if e.Cut {
		value = value[:most]
	}
	if e.Binary {
		e.Value = fmt.Sprintf("% x", value)
	} else {
		e.Value = Lines(strings.ToValidUTF8(string(value), ""))
	}
	return e
}

// isBinary reports whether a value is not UTF-8, or has control characters that neither texts nor
// terminals use.
func isBinary(value []byte) bool {
	return !utf8.Valid(value) || slices.ContainsFunc(value, func(b byte) bool { return b < ' ' && !strings.ContainsRune("\a\t\n\r\x1b", rune(b)) })
}

// Lines escapes all unprintable characters in text except newlines and tabs.
func Lines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		cells := strings.Split(line, "\t")
		for j, cell := range cells {
			cells[j] = escape.Visible(cell)
		}
		lines[i] = strings.Join(cells, "\t")
	}
	return strings.Join(lines, "\n")
}
