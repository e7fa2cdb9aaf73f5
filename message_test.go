package selkie

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/swim"
)

func messageIDs(t testing.TB) []ID {
	var ids []ID
	for _, at := range []string{"10.0.0.1:7946", "[2001:db8::1]:1", "[fe80::1%7]:65535"} {
		id, err := swim.NewID(netip.MustParseAddrPort(at), 1<<40)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	return ids
}

func TestMessagesAreReadAsTheyWereWritten(t *testing.T) {
	for _, from := range messageIDs(t) {
		for _, to := range messageIDs(t) {
			b := appendMessage(nil, messageEntries, from, to)
			if len(b) > maxMessageHeader {
				t.Errorf("a header of %d bytes, of at most %d", len(b), maxMessageHeader)
			}
			m, ok := readMessage(append(b, "body"...))
			if !ok || m.kind != messageEntries || m.from != from || m.to != to || string(m.body) != "body" {
				t.Errorf("read %+v, %v", m, ok)
			}
			for n := range b {
				if m, ok := readMessage(b[:n]); ok {
					t.Errorf("cut to %d bytes it is %+v", n, m)
				}
			}
		}
	}
}

func TestMetadataIsReadAsItWasWritten(t *testing.T) {
	large := make(map[string]string)
	for i := range 500 {
		large[fmt.Sprint("key-", i)] = fmt.Sprint("value-", i*i)
	}
	for _, tags := range []map[string]string{nil, {"": ""}, {"b": "2", "a": "1"}, large} {
		keys := []KeyID{{1}, {2, 3, 4, 5}}
		m := Member{metadata: newMetadata("näme", keys, tags)}
		b := string(m.metadata)
		if !isMetadata(b) || m.Name() != "näme" || !slices.Equal(m.keys(), keys) || !maps.Equal(maps.Collect(m.Tags()), tags) {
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
	ids := messageIDs(f)
	f.Add(appendMessage(nil, messagePing, ids[0], ids[1]))
	f.Add(append(appendMessage(nil, messageEntries, ids[0], ids[1]), newMetadata("n", []KeyID{{1}}, map[string]string{"a": "1"})...))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, ok := readMessage(data)
		if !ok {
			return
		}
		if again := append(appendMessage(nil, m.kind, m.from, m.to), m.body...); len(again) > len(data)+64 {
			t.Fatalf("%x is read as %x", data, again)
		}
		if read := (Member{metadata: metadata(m.body)}); isMetadata(string(m.body)) {
			tags := maps.Collect(read.Tags())
			again := Member{metadata: newMetadata(read.Name(), read.keys(), tags)}
			if again.Name() != read.Name() || !maps.Equal(maps.Collect(again.Tags()), tags) {
				t.Fatalf("%q becomes %q", read.metadata, again.metadata)
			}
		}
	})
}

func idAt(t *testing.T, i int) ID {
	t.Helper()
	id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 1), 1)
	if err != nil {
		t.Fatal(err)
	}
	return id
}
