package joining

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

func someMembers(t testing.TB) memberList {
	t.Helper()
	var list memberList
	for i, text := range []string{"10.0.0.1:7946", "[2001:db8::1]:1"} {
		id, err := swim.NewID(netip.MustParseAddrPort(text), uint64(1+i))
		assert.Must(t, err)
		list = append(list, swim.Member[swim.ID]{ID: id, Incarnation: swim.Incarnation(i << 40), Metadata: uint64(300 * i)})
	}
	return list
}

func TestChecksumCoversIdentitiesAndTagsInAnyOrder(t *testing.T) {
	list := someMembers(t)
	sum := list.checksum()
	slices.Reverse(list)
	list[0].Incarnation++
	assert.Equal(t, "after a refutation", list.checksum() == sum, true)
	assert.Equal(t, "without a member", list[1:].checksum() == sum, false)
	list[0].Metadata++
	assert.Equal(t, "with other tags", list.checksum() == sum, false)
}

func TestListThatIsCutShortIsRefused(t *testing.T) {
	whole := someMembers(t)[1:].encode()
	for size := 1; size < len(whole); size++ {
		if list, err := readList(whole[:size]); err == nil {
			t.Errorf("%d bytes give %v", size, list)
		}
	}
}

func FuzzList(f *testing.F) {
	f.Add(someMembers(f).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := readList(b)
		if err != nil {
			return
		}
		again, err := readList(list.encode())
		assert.Must(t, err)
		assert.Equal(t, "the list", again, list)
	})
}
