// Package viewtest makes members and views for the tests of the parts that read them.
package viewtest

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Pod returns a member that offers web. tags are pairs of a key and a value.
func Pod(tb testing.TB, name string, at int, generation uint64, tags ...string) view.Member {
	tb.Helper()
	id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(at)), generation)
	assert.Must(tb, err)
	all := map[string]string{"selkie.service.web": "0.0.0.0:8080"}
	for pair := range slices.Chunk(tags, 2) {
		all[pair[0]] = pair[1]
	}
	return view.Member{ID: id, Metadata: metadata.Encode(name, nil, all)}
}

// Of returns a view of members.
func Of(members ...view.Member) *view.View {
	d := new(view.View).Edit()
	for _, m := range members {
		d.Set(m)
	}
	return d.Done()
}

// Tagged returns a view of members with tags. They are numbered from 0.
func Tagged(t testing.TB, size int, tags func(i int) map[string]string) *view.View {
	d := new(view.View).Edit()
	for i := range size {
		id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(i)), 1)
		if err != nil {
			t.Fatal(err)
		}
		d.Set(view.Member{ID: id, Metadata: metadata.Encode("", nil, tags(i))})
	}
	return d.Done()
}

// Zoned gives the members of [Tagged] some zones in turn.
func Zoned(zones int) func(int) map[string]string {
	return func(i int) map[string]string { return map[string]string{"zone": fmt.Sprint(i % zones)} }
}

// Untagged gives the members of [Tagged] no tags.
func Untagged(int) map[string]string { return nil }

// GiveName passes the metadata of a member to the store.
func GiveName(t *testing.T, s *metadata.Store, id swim.ID) {
	var theirs replica.Metadata
	theirs.SetOwn(string(link.AppendID(nil, id)), 1, string(metadata.Encode("name", nil, nil)))
	s.Expect(parttest.Tagged(id))
	_, err := s.Exchange(theirs.Own(), id, 1000)
	assert.Must(t, err)
}

// MemberAt returns the n-th of many members in some order that is not sorted.
func MemberAt(n int) view.Member { return view.Member{ID: parttest.ScatteredID(n)} }

// OfSize returns a view of the first members of [MemberAt].
func OfSize(size int) *view.View {
	d := new(view.View).Edit()
	for i := range size {
		d.Set(MemberAt(i))
	}
	return d.Done()
}
