package selkie

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestMembersAnnounceTheirFeatures(t *testing.T) {
	for name, c := range map[string]struct {
		theirs      feature.Set
		noDatagrams bool
	}{
		"this version":               {feature.Ours, false},
		"a later version":            {feature.Ours | 1<<63, false},
		"dc9418c":                    {0, false},
		"this version over a stream": {feature.Ours, true},
		"dc9418c over a stream":      {0, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				a, b := pair(t, network)
				announceFeatures(t, b, c.theirs)
				network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return c.noDatagrams } })
				forgetFeatures(a)
				got, err := part[*peer.Features](a).Of(t.Context(), b.Self().ID)
				assert.Must(t, err)
				assert.Equal(t, "their features", got, c.theirs)
				assert.Equal(t, "our features are known there", part[*peer.Features](b).Has(a.Self().ID, feature.Ours), true)
			})
		})
	}
}

func TestFeaturesEndWithTheIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := pair(t, network)
		before := b.Self().ID
		_, err := part[*peer.Features](a).Of(t.Context(), before)
		assert.Must(t, err)
		assert.Must(t, b.Close())

		time.Sleep(time.Minute)
		assert.Equal(t, "the features of a member that is down are kept", part[*peer.Features](a).Has(before, feature.Announces), false)
	})
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := pair(t, network)
		assert.Must(t, b.Close())
		start(t, network, parttest.Addr(1))
		forgetFeatures(a)
		_, err := part[*peer.Features](a).Of(t.Context(), b.Self().ID)
		assert.WantError(t, "the next process answers for the last", err, ErrNotMember)
	})
}

// announceFeatures makes a node imitate a release that has other features.
func announceFeatures(t *testing.T, n *Node, ours feature.Set) {
	t.Helper()
	in(t, n, func() { part[*peer.Features](n).SetOurs(ours) })
}

// forgetFeatures makes a node ask the other members for their features again.
func forgetFeatures(n *Node) { part[*peer.Features](n).Prune(0, func(ID) bool { return false }) }
