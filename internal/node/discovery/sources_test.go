package discovery

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/swim"
)

func sourceOf(contacts ...*seedset.Contact) *source {
	done := seedset.Attempt{Answered: true}
	return &source{ctx: context.Background(), Source: seedset.Source{Attempt: done, Hosts: []*seedset.Host{{Attempt: done, Contacts: contacts}}}}
}

func TestCoreGetsOnlySeedsThatItCanUse(t *testing.T) {
	var d Finder
	d.setSources([]*source{sourceOf(
		&seedset.Contact{ID: parttest.Ann, Member: parttest.Ann}, &seedset.Contact{ID: parttest.Ben, Member: parttest.Ann}, &seedset.Contact{ID: parttest.Eve, Attempt: seedset.Attempt{Err: swim.ErrEncode}},
	)})
	assert.Equal(t, "seeds", d.lastingSet.AppendSeeds(nil), []swim.ID{parttest.Ann})
}

func TestFirstPacketOfASeedWakesJoin(t *testing.T) {
	s := sourceOf(&seedset.Contact{ID: parttest.Ann})
	s.joining = make(chan struct{}, 5)
	d := Finder{sources: []*source{s}}
	for _, id := range []swim.ID{parttest.Ben, parttest.Ann, parttest.Ann} {
		d.HeardFrom(id)
	}
	assert.Equal(t, "signals", len(s.joining), 1)
}

func TestLookupPrefersOurFamily(t *testing.T) {
	parttest.SetHosts(t, map[string][]string{"both": {"::2", "10.0.0.2"}, "six": {"::2"}})
	for _, c := range []struct{ name, self, want string }{
		{"both", "10.0.0.1:1", "[10.0.0.2:7946]"},
		{"both:5", "[::1]:1", "[[::2]:5]"},
		{"six", "10.0.0.1:1", "[[::2]:7946]"},
		{"six:65536", "10.0.0.1:1", "[]"},
	} {
		found, _ := lookupSeed(t.Context(), c.name, netip.MustParseAddrPort(c.self))
		assert.Equal(t, c.name, fmt.Sprint(found), c.want)
	}
}

func TestLinkLocalAddressKeepsItsZoneAndPort(t *testing.T) {
	for at, want := range map[string]string{"[fe80::1%1]:5": "[fe80::1%1]:5", "fe80::1%1": "[fe80::1%1]:7946"} {
		found, err := lookupSeed(t.Context(), at, netip.AddrPort{})
		assert.WantError(t, at, err, nil)
		assert.Equal(t, at, found, []netip.AddrPort{netip.MustParseAddrPort(want)})
	}
}

func TestSeedsAreLimitedAndMayHaveAnImpossibleName(t *testing.T) {
	all, err := sourcesOf(slices.Repeat([]string{"10.0.0.256:1"}, 2*seedset.MaxSeeds), nil, false)
	assert.Must(t, err)
	assert.Equal(t, "sources", len(all), seedset.MaxSeeds)
}
