package selkie

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/view"
)

// BenchmarkOwners reports the time of a call in searches of a hash ring with 128 points for each member.
// Both take turns, so that a busy machine slows them alike.
func BenchmarkOwners(b *testing.B) {
	keys := make([]string, 1<<14)
	for i := range keys {
		keys[i] = fmt.Sprint("user/", i)
	}
	weighted := func(i int) map[string]string { return map[string]string{"weight": fmt.Sprint(1 + i%4)} }
	for _, size := range []int{100, 1000} {
		search := ringOf(size)
		for _, c := range []struct {
			name  string
			tags  func(int) map[string]string
			count int
		}{
			{"one", viewtest.Untagged, 1}, {"one-of-3-zones", viewtest.Zoned(3), 1}, {"one-of-4-weights", weighted, 1},
			{"three", viewtest.Untagged, 3}, {"three-of-3-zones", viewtest.Zoned(3), 3}, {"three-of-2-zones", viewtest.Zoned(2), 3},
		} {
			b.Run(fmt.Sprintf("N=%d/%s", size, c.name), func(b *testing.B) {
				n := &Node{members: view.NewFeed(0, viewtest.Tagged(b, size, c.tags), func() {}), ownerCache: ownership.NewCache()}
				n.usesOwners.Store(true) // The node has no metadata in which to say so.
				var times, ratios []float64
				for b.Loop() {
					ours := timeEach(keys, func(key string) { n.Owners(key, c.count) })
					times, ratios = append(times, ours), append(ratios, ours/timeEach(keys, search))
				}
				b.ReportMetric(slices.Sorted(slices.Values(times))[len(times)/2], "ns/op")
				b.ReportMetric(slices.Sorted(slices.Values(ratios))[len(ratios)/2], "searches/op")
			})
		}
	}
}

// timeEach returns the nanoseconds that f takes for one of some keys. It is the median of short runs, which
// other processes seldom interrupt.
func timeEach(keys []string, f func(key string)) float64 {
	var times []float64
	for some := range slices.Chunk(keys, 256) {
		began := time.Now()
		for _, key := range some {
			f(key)
		}
		times = append(times, float64(time.Since(began))/float64(len(some)))
	}
	slices.Sort(times)
	return times[len(times)/2]
}

var ringPoint int // keeps the search from being left out

// ringOf returns the search of a hash ring of some members.
func ringOf(size int) func(key string) {
	seed, ring := maphash.MakeSeed(), make([]uint64, 128*size)
	for i := range ring {
		ring[i] = rand.Uint64()
	}
	slices.Sort(ring)
	return func(key string) { ringPoint, _ = slices.BinarySearch(ring, maphash.String(seed, key)) }
}
