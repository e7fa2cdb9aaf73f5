package selkie

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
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
				in(t, b, func() { b.features.ours = c.theirs })
				network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return c.noDatagrams } })
				got, err := a.features.ask(t.Context(), b.Self().ID)
				assert.Must(t, err)
				assert.Equal(t, "their features", got, c.theirs)
				got, _ = b.features.Known(a.Self().ID)
				assert.Equal(t, "our features there", got, feature.Ours)
			})
		})
	}
}

func TestFeaturesAreAskedForOnceByManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := idleRequests(t)
		f := newFeatures(r, time.Second)
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				got, err := f.Of(t.Context(), ann)
				assert.WantError(t, "asking", err, nil)
				assert.Equal(t, "features", got, 5)
			})
		}
		pass(p.loop, time.Millisecond)
		sent := p.messages()
		assert.Equal(t, "questions", len(sent), 1)
		r.pending.answered(link.Message{Kind: link.KindPong, From: ann, To: me, Body: append(sent[0].Body[:8], 5, 0xff)})
		callers.Wait()
	})
}

func TestFeaturesEndWithTheIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := pair(t, network)
		before := b.Self().ID
		_, err := a.features.Of(t.Context(), before)
		assert.Must(t, err)
		assert.Must(t, b.Close())
		b = start(t, network, addr(1))
		_, err = a.features.ask(t.Context(), before)
		assert.WantError(t, "the next process answers for the last", err, ErrNotMember)
		assert.Must(t, b.Close())
		time.Sleep(time.Minute)
		_, isKept := a.features.Known(before)
		assert.Equal(t, "the features of a member that is down are kept", isKept, false)
	})
}
