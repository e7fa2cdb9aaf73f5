package nodes

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/transport/mem"
)

// wantSameAllocation fails if a job allocates more than twice as much in surroundings of ten times
// the size. It counts the cheapest of several runs, because a collection empties the pools.
func wantSameAllocation(t *testing.T, size int, prepare func(t *testing.T, size int) (job func())) {
	measure := func(size int) int {
		least := math.MaxInt
		synctest.Test(t, func(t *testing.T) {
			job := prepare(t, size)
			for range 10 {
				least = min(least, assert.Allocated(job))
			}
		})
		return least
	}
	small, large := measure(size), measure(10*size)
	t.Logf("%d bytes among %d, and %d among %d", small, size, large, 10*size)
	assert.AtMost(t, "the allocated bytes", large, 2*small)
}

// resolveInstances returns the endpoints of members with some instances each. Every second
// instance is at its member's own IP.
func resolveInstances(t *testing.T, counts ...int) selkie.EndpointSet {
	nodes := nodetest.Cluster(t, mem.NewNetwork(), len(counts))
	for member, count := range counts {
		var services []selkie.Service
		for i := range count {
			ips := []netip.Addr{nodes[member].Self().Addr().Addr(), netip.AddrFrom4([4]byte{10, 2, byte(member), byte(i)})}
			services = append(services, selkie.Service{Name: "web", Addr: netip.AddrPortFrom(ips[i%2], uint16(8000+i))})
		}
		assert.Must(t, nodes[member].SetServices(services))
	}
	time.Sleep(5 * time.Second)
	set, err := nodes[0].Resolve(t.Context(), "web")
	assert.Must(t, err)
	return set
}

func TestChoosingByKeyAllocatesTheSameAmongManyInstances(t *testing.T) {
	wantSameAllocation(t, 25, func(t *testing.T, size int) func() {
		set := resolveInstances(t, 0, size)
		assert.Equal(t, "the endpoints", set.Len(), size)
		return func() { set.ForKey("user-1", 3) }
	})
}

// Callers of all releases have to agree on this order.
func TestChoosingByKeyRanksTheInstancesOfAMemberByTheirScores(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		set := resolveInstances(t, 1, 2, 30)
		for i := range 100 {
			key := fmt.Sprint("user-", i)
			score := func(e selkie.Endpoint) uint64 {
				number := uint64(e.Addr.Port())
				if e.Addr.Addr() != e.Member().Addr().Addr() {
					number = rendezvous.HashKey(e.Addr.String())
				}
				return rendezvous.Draw(rendezvous.HashKey(key), number)
			}
			all := set.ForKey(key, math.MaxInt)
			assert.Equal(t, "the endpoints", len(all), 33)
			byMember := make(map[selkie.ID][]uint64)
			for _, e := range all {
				byMember[e.Member().ID] = append(byMember[e.Member().ID], score(e))
			}
			for _, scores := range byMember {
				isBestFirst := slices.IsSortedFunc(scores, func(a, b uint64) int { return cmp.Compare(b, a) })
				assert.Equal(t, "the best instance comes first", isBestFirst, true)
			}
			for count := 1; count < len(all); count++ {
				assert.Equal(t, "fewer endpoints are the first ones", slices.Equal(set.ForKey(key, count), all[:count]), true)
			}
		}
	})
}

func TestAPageOfFiftyEntriesAllocatesTheSameInALargeMap(t *testing.T) {
	wantSameAllocation(t, long.Pick(900, 3000), func(t *testing.T, size int) func() {
		node := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		m := node.Map("m")
		for i := range size {
			time.Sleep(time.Millisecond) // The rate of writes is limited.
			assert.Must(t, m.Set(fmt.Sprint("key-", i), make([]byte, 10)))
		}
		api := server.New(node, server.Config{})
		return func() {
			w := httptest.NewRecorder()
			api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/v1/overview/maps?name=m", nil))
			assert.Equal(t, "the status", w.Code, http.StatusOK)
		}
	})
}
