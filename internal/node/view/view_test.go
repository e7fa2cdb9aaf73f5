package view

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

func byAddr(a, b Member) int { return a.ID.Addr().Compare(b.ID.Addr()) }

func TestViewIsASortedMap(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	model := make(map[swim.Addr]Member)
	v := &View{}
	for step := range 5000 {
		d := v.Edit()
		for range 1 + rnd.IntN(4) {
			m := memberAt(rnd.IntN(1500))
			m.Incarnation = uint64(step)
			if rnd.IntN(5) == 0 {
				d.Remove(m.ID.Addr())
				delete(model, m.ID.Addr())
			} else {
				d.Set(m)
				model[m.ID.Addr()] = m
			}
		}
		v = d.Done()
		if v.size != len(model) {
			t.Fatalf("step %d: size %d, want %d", step, v.size, len(model))
		}
		m := memberAt(rnd.IntN(1500))
		got, ok := v.Find(m.ID.Addr())
		want, wantOK := model[m.ID.Addr()]
		if got != want || ok != wantOK {
			t.Fatalf("step %d: find(%v) = %v, %v, want %v, %v", step, m, got, ok, want, wantOK)
		}
		if step%250 == 0 {
			checkView(t, v, model)
		}
	}
	checkView(t, v, model)
}

func checkView(t *testing.T, v *View, model map[swim.Addr]Member) {
	t.Helper()
	if got, want := v.List(), slices.SortedFunc(maps.Values(model), byAddr); !slices.Equal(got, want) {
		t.Fatalf("the members differ from the model:\n got %v\nwant %v", got, want)
	}
	for _, page := range v.pages {
		if len(page) == 0 || len(page) > PageSize {
			t.Fatalf("a page of %d members", len(page))
		}
	}
}

func TestAChangeLeavesOlderViewsAlone(t *testing.T) {
	v := viewOf(1000)
	before := v.List()
	d := v.Edit()
	for i := range 2000 {
		m := memberAt(i)
		m.State = swim.Down
		d.Set(m)
	}
	for i := range 500 {
		d.Remove(memberAt(i).ID.Addr())
	}
	d.Done()
	if after := v.List(); !slices.Equal(before, after) {
		t.Error("an older view changed")
	}
}

func viewOf(n int) *View {
	d := (&View{}).Edit()
	for i := range n {
		d.Set(memberAt(i))
	}
	return d.Done()
}

func TestSinceIsKeptWhileIdentityAndStateAre(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	m := memberAt(1)
	m.Since = at(1)
	for _, step := range []struct {
		why    string
		change func(*Member)
		since  time.Time
	}{
		{"nothing changed", func(*Member) {}, at(1)},
		{"only the incarnation", func(m *Member) { m.Incarnation++ }, at(1)},
		{"the state", func(m *Member) { m.State = swim.Down }, at(4)},
		{"the identity", func(m *Member) { m.ID, _ = m.ID.Renew() }, at(5)},
	} {
		d := (&View{}).Edit()
		d.Set(m)
		next := m
		next.Since = step.since
		if step.since.Equal(at(1)) {
			next.Since = at(9)
		}
		step.change(&next)
		d.Set(next)
		if got, _ := d.Find(m.ID.Addr()); got.Since != step.since {
			t.Errorf("%s: since %v, want %v", step.why, got.Since, step.since)
		}
	}
}

// A change must not cost a copy of the whole list.
func BenchmarkViewChange(b *testing.B) {
	for _, size := range []int{1_000, 10_000, 100_000} {
		b.Run(fmt.Sprintf("N=%d", size), func(b *testing.B) {
			v := viewOf(size)
			for i := 0; b.Loop(); i++ {
				d := v.Edit()
				m := memberAt(i % size)
				m.Incarnation = uint64(i + 1)
				d.Set(m)
				v = d.Done()
			}
		})
	}
}

func TestViewKnowsTheHostsOfItsMembers(t *testing.T) {
	for _, size := range []int{0, 3 * PageSize} {
		v := viewOf(size)
		assert.Must(t, v.Check())
		for i := range 4 * PageSize {
			host := memberAt(i).Addr().Addr()
			assert.Equal(t, host.String(), v.IsHost(host), i < size)
		}
		assert.Equal(t, "host after the last", v.IsHost(netip.MustParseAddr("11.0.0.1")), false)
	}
}

func TestOldestIsAnActivePeerThatAnswered(t *testing.T) {
	d, old := viewOf(0).Edit(), parttest.WithGeneration(parttest.NumberedID(t, 1), 2)
	for _, m := range []Member{{ID: parttest.Me, Self: true}, {ID: parttest.Ann, State: swim.Down}, {ID: parttest.Ben}, {ID: old}, {ID: parttest.WithGeneration(parttest.Eve, 3)}} {
		d.Set(m)
	}
	drawn := make(map[swim.ID]int)
	for range 200 {
		m, _ := d.Oldest(func(id swim.ID) bool { return id != parttest.Ben })
		drawn[m.ID]++
	}
	if drawn[old] < 160 { // 194 are expected
		t.Errorf("drawn: %v", drawn)
	}
	for id, want := range map[swim.ID]bool{parttest.Ann: false, parttest.Ben: true, parttest.NumberedID(t, 2): false} {
		assert.Equal(t, id.String()+" is active", d.IsActive(parttest.AddrOf(id)), want)
	}
}

func TestMetadataStaysWithItsIdentity(t *testing.T) {
	d := viewOf(0).Edit()
	d.Set(Member{ID: parttest.Ann, Metadata: metadata.Encode("", nil, nil)})
	for i, want := range []metadata.Encoded{metadata.Encode("", nil, nil), ""} {
		d.Set(Member{ID: parttest.WithGeneration(parttest.Ann, uint64(1+i)), State: swim.Suspect})
		assert.Equal(t, "metadata", d.List()[0].Metadata, want)
	}
}

func TestNewMemberIsNotInOlderViews(t *testing.T) {
	v := viewOf(3)
	v.Edit().Set(memberAt(3))
	assert.Equal(t, "members", v.List(), viewOf(3).List())
}

// memberAt returns the n-th of many members in some order that is not sorted.
func memberAt(n int) Member { return Member{ID: parttest.ScatteredID(n)} }
