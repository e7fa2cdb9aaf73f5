package selkie

import (
	"context"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/swim"
)

func sourceOf(contacts ...*seedset.Contact) *source {
	done := seedset.Attempt{Answered: true}
	return &source{ctx: context.Background(), Source: seedset.Source{Attempt: done, Hosts: []*seedset.Host{{Attempt: done, Contacts: contacts}}}}
}

func TestCoreGetsOnlySeedsThatItCanUse(t *testing.T) {
	d := discovery{sources: []*source{sourceOf(
		&seedset.Contact{ID: ann, Member: ann}, &seedset.Contact{ID: ben, Member: ann}, &seedset.Contact{ID: eve, Attempt: seedset.Attempt{Err: swim.ErrEncode}},
	)}}
	assert.Equal(t, "seeds", d.seeds(), []ID{ann})
}

func TestFirstPacketOfASeedWakesJoin(t *testing.T) {
	s := sourceOf(&seedset.Contact{ID: ann})
	s.joining = make(chan struct{}, 5)
	d := discovery{sources: []*source{s}}
	for _, id := range []ID{ben, ann, ann} {
		d.heardFrom(id)
	}
	assert.Equal(t, "signals", len(s.joining), 1)
}
