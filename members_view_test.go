package selkie

import (
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestViewKnowsTheHostsOfItsMembers(t *testing.T) {
	for _, size := range []int{0, 3 * pageSize} {
		v := viewOf(size)
		assert.Must(t, v.check())
		for i := range 4 * pageSize {
			host := memberAt(i).Addr().Addr()
			assert.Equal(t, host.String(), v.isHost(host), i < size)
		}
		assert.Equal(t, "host after the last", v.isHost(netip.MustParseAddr("11.0.0.1")), false)
	}
}

func TestOldestIsAnActivePeerThatAnswered(t *testing.T) {
	d, old := viewOf(0).edit(), generation(idAt(t, 1), 2)
	for _, m := range []Member{{ID: me, Self: true}, {ID: ann, State: Down}, {ID: ben}, {ID: old}, {ID: generation(eve, 3)}} {
		d.set(m)
	}
	drawn := make(map[ID]int)
	for range 200 {
		m, _ := d.oldest(func(id ID) bool { return id != ben })
		drawn[m.ID]++
	}
	if drawn[old] < 160 { // 194 are expected
		t.Errorf("drawn: %v", drawn)
	}
	for id, want := range map[ID]bool{ann: false, ben: true, idAt(t, 2): false} {
		assert.Equal(t, id.String()+" is active", d.isActive(addrOf(id)), want)
	}
}

func TestMetadataStaysWithItsIdentity(t *testing.T) {
	d := viewOf(0).edit()
	d.set(Member{ID: ann, metadata: noMetadata})
	for i, want := range []metadata{noMetadata, ""} {
		d.set(Member{ID: generation(ann, uint64(1+i)), State: Suspect})
		assert.Equal(t, "metadata", d.list()[0].metadata, want)
	}
}

func TestNewMemberIsNotInOlderViews(t *testing.T) {
	v := viewOf(3)
	v.edit().set(memberAt(3))
	assert.Equal(t, "members", v.list(), viewOf(3).list())
}
