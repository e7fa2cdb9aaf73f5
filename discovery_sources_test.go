package selkie

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/swim"
)

func sourceOf(contacts ...*contact) *source {
	return &source{ctx: context.Background(), attempt: attempt{answered: true}, hosts: []*host{{attempt: attempt{answered: true}, contacts: contacts}}}
}

func TestCoreGetsOnlySeedsThatItCanUse(t *testing.T) {
	d := discovery{sources: []*source{sourceOf(
		&contact{id: ann, member: ann}, &contact{id: ben, member: ann}, &contact{id: eve, attempt: attempt{err: swim.ErrEncode}},
	)}}
	equal(t, "seeds", d.seeds(), []ID{ann})
}

func TestSampleDoesNotDependOnTheOrder(t *testing.T) {
	all := strings.Split("abcdefghijklmnop", "")
	equal(t, "sample of all", sample(all, len(all)), all)
	first := sample(all, 3)
	all = slices.Clone(all)
	slices.Reverse(all)
	equal(t, "sample", sample(all, 3), first)
}

func TestFirstPacketOfASeedWakesJoin(t *testing.T) {
	s := sourceOf(&contact{id: ann})
	s.joining = make(chan struct{}, 5)
	d := discovery{sources: []*source{s}}
	for _, id := range []ID{ben, ann, ann} {
		d.heardFrom(id)
	}
	equal(t, "signals", len(s.joining), 1)
}
