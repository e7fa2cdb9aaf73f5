package metadata

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestMetadataIsValidUpToItsLimit(t *testing.T) {
	for size, want := range map[int]bool{127: true, 128: true, maxEncodedMetadata - 4: true, maxEncodedMetadata - 3: false} {
		m := Encode(strings.Repeat("x", size), nil, nil)
		assert.Equal(t, "size of the name", len(m.Name()), size)
		assert.Equal(t, fmt.Sprint(size, " is valid"), isMetadata(string(m)), want)
	}
	assert.Equal(t, "unsorted tags", isMetadata(string(noMetadata)+"\x01b\x00\x01a\x00\x01c\x00"), false)
}

// Members of all releases accept maxEncodedMetadata bytes.
func TestLargestMetadataWithADrainIsAccepted(t *testing.T) {
	assert.AtMost(t, "its size", MaxSize+drainRoom+sealed.MaxKeys*len(sealed.KeyID{}), maxEncodedMetadata)
}

func TestMetadataIsReadAsItWasWritten(t *testing.T) {
	large := make(map[string]string)
	for i := range 500 {
		large[fmt.Sprint("key-", i)] = fmt.Sprint("value-", i*i)
	}
	for _, tags := range []map[string]string{nil, {"": ""}, {"b": "2", "a": "1"}, large} {
		keys := []sealed.KeyID{{1}, {2, 3, 4, 5}}
		m := Encode("näme", keys, tags)
		b := string(m)
		if !isMetadata(b) || m.Name() != "näme" || !slices.Equal(m.Keys(), keys) || !maps.Equal(maps.Collect(m.Tags()), tags) {
			t.Fatalf("%d tags are read from %q", len(tags), b)
		}
		for _, damaged := range []string{"", b[:len(b)-1], b + "\x00", b + "\x01z\x00\x01z\x00", "\x00\x01k"} {
			if isMetadata(damaged) {
				t.Errorf("%.50q is metadata", damaged)
			}
		}
	}
}

// FuzzReadMessage checks that anything can be read without a panic, and that metadata is the same
// when it is written again.
func FuzzReadMessage(f *testing.F) {
	ids := parttest.IDsOfEachFamily(f)
	f.Add(link.AppendMessage(nil, link.KindPing, ids[0], ids[1]))
	f.Add(append(link.AppendMessage(nil, link.KindEntries, ids[0], ids[1]), Encode("n", []sealed.KeyID{{1}}, map[string]string{"a": "1"})...))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, ok := link.ReadMessage(data)
		if !ok {
			return
		}
		if again := append(link.AppendMessage(nil, m.Kind, m.From, m.To), m.Body...); len(again) > len(data)+64 {
			t.Fatalf("%x is read as %x", data, again)
		}
		if read := Encoded(m.Body); isMetadata(string(m.Body)) {
			tags := maps.Collect(read.Tags())
			again := Encode(read.Name(), read.Keys(), tags)
			if again.Name() != read.Name() || !maps.Equal(maps.Collect(again.Tags()), tags) {
				t.Fatalf("%q becomes %q", read, again)
			}
		}
	})
}
