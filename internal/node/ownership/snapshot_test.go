package ownership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/view"
)

func TestMovedAndOwnsFollowFromTheOwners(t *testing.T) {
	without := func(a, b []view.Member) []view.Member {
		return slices.DeleteFunc(slices.Clone(a), func(m view.Member) bool {
			return slices.ContainsFunc(b, func(o view.Member) bool { return o.ID == m.ID })
		})
	}
	for seed := range uint64(30) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		drawMember, cache, v, before := memberDrawer(t, rnd), NewCache(), new(view.View), Snapshot{}
		for range 60 {
			m, d := drawMember(), v.Edit()
			m.Self = rnd.IntN(10) == 0
			d.Set(m)
			v = d.Done()
			current, key, count := Snapshot{Index: cache.Of(v)}, fmt.Sprint(rnd.Int()), rnd.IntN(14)-1
			old, owners := before.Index.Owners(key, count, copyOf), scanOwners(v, key, count)
			lost, gained := current.Moved(before, key, count)
			from, to := copiesOf(lost), copiesOf(gained)
			if !slices.Equal(from, without(old, owners)) || !slices.Equal(to, without(owners, old)) || current.Equal(before) && len(from)+len(to) > 0 {
				t.Fatalf("seed %d: the owners were %v and are %v, but the key moved from %v to %v", seed, old, owners, from, to)
			}
			assert.Equal(t, "Owns", current.Owns(key, count), slices.ContainsFunc(owners, func(m view.Member) bool { return m.Self }))
			before = current
		}
	}
}

func TestScanOfKeysThatHaveNotMovedAllocatesNothing(t *testing.T) {
	o := Snapshot{Index: testOwners.Of(viewtest.Tagged(t, 100, viewtest.Zoned(3)))}
	assert.Equal(t, "allocations", testing.AllocsPerRun(100, func() {
		o.Owns("key", 3)
		o.Moved(o, "key", 3)
	}), 0)
}

func copiesOf(members []*view.Member) (copies []view.Member) {
	for _, m := range members {
		copies = append(copies, *m)
	}
	return copies
}
