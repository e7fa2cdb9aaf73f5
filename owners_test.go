package selkie

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/swim"
)

// ownersOf returns a view of members with tags. They are numbered from 0.
func ownersOf(t testing.TB, size int, tags func(i int) map[string]string) *view {
	d := (&view{}).edit()
	for i := range size {
		id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(i)), 1)
		if err != nil {
			t.Fatal(err)
		}
		d.set(Member{ID: id, metadata: metadata.Encode("", nil, tags(i))})
	}
	return d.done()
}

// testOwners is shared, because the tests ask one view for many keys.
var testOwners = ownerCache{includes: isActiveMember}

func (v *view) owners(key string, count int) []Member { return testOwners.of(v).owners(key, count) }

func zoned(zones int) func(int) map[string]string {
	return func(i int) map[string]string { return map[string]string{"zone": fmt.Sprint(i % zones)} }
}

func untagged(int) map[string]string { return nil }

// shares returns how many of some keys each member owns, by its address.
func shares(v *view, keys, count int) map[netip.AddrPort]int {
	owned := make(map[netip.AddrPort]int)
	for i := range keys {
		for _, m := range v.owners(fmt.Sprint("key-", i), count) {
			owned[m.Addr()]++
		}
	}
	return owned
}

func TestOwnersHaveTheirShares(t *testing.T) {
	const keys = 20_000
	weights := []int{1, 2, 3, 0, 4}
	v := ownersOf(t, len(weights), func(i int) map[string]string { return map[string]string{"weight": fmt.Sprint(weights[i])} })
	owned := shares(v, keys, 1)
	for i, weight := range weights {
		want := float64(keys*weight) / 10
		if got := float64(owned[netip.MustParseAddrPort(parttest.Addr(i))]); math.Abs(got-want) > 4*math.Sqrt(want) {
			t.Errorf("weight %d: %v keys, want about %v", weight, got, want)
		}
	}
	for at, got := range shares(ownersOf(t, 50, untagged), keys, 2) {
		if want := 2 * keys / 50.0; math.Abs(float64(got)-want) > 5*math.Sqrt(want) {
			t.Errorf("%v of 50 has %d keys, want about %v", at, got, want)
		}
	}
}

func TestOnlyTheKeysOfAMemberMove(t *testing.T) {
	long.Only(t)
	for name, tags := range map[string]func(int) map[string]string{
		"no zones": untagged, "2 zones": zoned(2), "3 zones": zoned(3), "10 zones": zoned(10),
	} {
		all := ownersOf(t, 20, tags)
		for gone := range all.all() {
			d := all.edit()
			gone.State = Down
			d.set(gone)
			rest := d.done()
			for i := range 200 {
				key := fmt.Sprint("key-", i)
				before, after := all.owners(key, 3), rest.owners(key, 3)
				kept := slices.DeleteFunc(slices.Clone(before), func(m Member) bool { return m.ID == gone.ID })
				lost := slices.ContainsFunc(kept, func(m Member) bool { return !slices.Contains(after, m) })
				if lost || len(kept) == 3 && !slices.Equal(before, after) {
					t.Fatalf("%s: %v is gone, and %s moved from %v to %v", name, gone, key, before, after)
				}
			}
		}
	}
}

func TestOwnersAreInDifferentZones(t *testing.T) {
	v := ownersOf(t, 30, zoned(3))
	for i := range 500 {
		zones := make(map[string]int)
		owners := v.owners(fmt.Sprint("key-", i), 5)
		for _, m := range owners {
			zone, _ := m.Tag("zone")
			zones[zone]++
		}
		if len(owners) != 5 || len(zones) != 3 || slices.Max([]int{zones["0"], zones["1"], zones["2"]}) != 2 {
			t.Fatalf("5 owners are in zones %v", zones)
		}
	}
}

func TestARestartMovesNothing(t *testing.T) {
	before := ownersOf(t, 10, untagged)
	d := before.edit()
	for m := range before.all() {
		m.ID, _ = m.ID.Renew()
		m.State = Suspect
		d.set(m)
	}
	after := d.done()
	for i := range 100 {
		key := fmt.Sprint("key-", i)
		if a, b := before.owners(key, 2), after.owners(key, 2); a[0].Addr() != b[0].Addr() || a[1].Addr() != b[1].Addr() {
			t.Errorf("%s moved from %v to %v", key, a, b)
		}
	}
}

// Programs of different versions have to agree.
func TestOwnersAreTheSameInEveryVersion(t *testing.T) {
	v := ownersOf(t, 10, zoned(3))
	for key, want := range map[string]string{
		"":         "[10.0.0.7:7946 alive 10.0.0.5:7946 alive 10.0.0.9:7946 alive]",
		"greeting": "[10.0.0.1:7946 alive 10.0.0.8:7946 alive 10.0.0.3:7946 alive]",
		"ключ":     "[10.0.0.4:7946 alive 10.0.0.5:7946 alive 10.0.0.9:7946 alive]",
	} {
		if got := fmt.Sprint(v.owners(key, 3)); got != want {
			t.Errorf("%q belongs to %s, want %s", key, got, want)
		}
	}
}

func TestFewMembersOwnAll(t *testing.T) {
	v := ownersOf(t, 2, func(int) map[string]string { return map[string]string{"weight": "much"} })
	for count, want := range map[int]int{-1: 0, 0: 0, 1: 1, 2: 2, 3: 2} {
		if got := v.owners("", count); len(got) != want {
			t.Errorf("%d owners wanted, got %v", count, got)
		}
	}
}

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
			{"one", untagged, 1}, {"one-of-3-zones", zoned(3), 1}, {"one-of-4-weights", weighted, 1},
			{"three", untagged, 3}, {"three-of-3-zones", zoned(3), 3}, {"three-of-2-zones", zoned(2), 3},
		} {
			b.Run(fmt.Sprintf("N=%d/%s", size, c.name), func(b *testing.B) {
				n := &Node{members: newMembers(0, ownersOf(b, size, c.tags))}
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

// BenchmarkOwnersAfterAChange is a change of one member of 10,000 and the first call after it, beside a call
// that reads every member.
func BenchmarkOwnersAfterAChange(b *testing.B) {
	for _, zones := range []int{1, 3, 100} {
		for _, name := range []string{"index", "scan"} {
			b.Run(fmt.Sprintf("zones=%d/%s", zones, name), func(b *testing.B) {
				v, find := ownersOf(b, 10_000, zoned(zones)), (*view).owners
				if name == "scan" {
					find = scanOwners
				}
				find(v, "key", 1)
				b.ReportAllocs()
				for b.Loop() {
					m, d := v.pages[rand.N(len(v.pages))][0], v.edit()
					m.Incarnation++
					d.set(m)
					v = d.done()
					find(v, "key", 1)
				}
			})
		}
	}
}

func TestNegativeWeightIsIgnored(t *testing.T) {
	v := ownersOf(t, 1, func(int) map[string]string { return map[string]string{"weight": "-1"} })
	assert.Equal(t, "owners", len(v.owners("key", 1)), 1)
}

func TestMembersWithoutAZoneDoNotShareOne(t *testing.T) {
	v := ownersOf(t, 5, func(i int) map[string]string {
		if i < 2 {
			return map[string]string{"zone": "north", "weight": "1000"}
		}
		return nil
	})
	zone, _ := v.owners("key", 5)[4].Tag("zone")
	assert.Equal(t, "zone of the last owner", zone, "north")
}

func TestWeightZeroOwnsNothingEvenIfOwnersAreMissing(t *testing.T) {
	v := ownersOf(t, 1, func(int) map[string]string { return map[string]string{"weight": "0"} })
	assert.Equal(t, "owners", len(v.owners("key", 1)), 0)
}

func TestOwnersAreThoseOfAFullScan(t *testing.T) {
	for seed := range uint64(60) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		drawMember, size := memberDrawer(t, rnd), 1+rnd.IntN(1<<rnd.IntN(9))
		v, cache := &view{}, ownerCache{includes: isActiveMember}
		for _, changes := range []int{0, size, 1, 1, 3, size, 1} {
			d := v.edit()
			for range changes {
				if m := drawMember(); rnd.IntN(4) > 0 {
					d.set(m)
				} else {
					d.remove(m.ID.Addr())
				}
			}
			v = d.done()
			for _, count := range []int{0, 1, 1, 2, 2, 3, 3, 4, 5, 7, 12, 1 + rnd.IntN(40)} {
				key := fmt.Sprint(rnd.Int())
				if got, want := cache.of(v).owners(key, count), scanOwners(v, key, count); !slices.Equal(got, want) {
					t.Fatalf("seed %d: %d owners of %s are %v, want %v", seed, count, key, got, want)
				}
			}
		}
	}
}

// memberDrawer returns a function that draws members of one kind of cluster. In half of the clusters many
// addresses have the same number.
func memberDrawer(t *testing.T, rnd *rand.Rand) func() Member {
	weights := []string{"1", "2", "0", "", "3", "-1", "+2", "02", "1.5", " 2", "much", "1000", fmt.Sprint(math.MaxInt), "99999999999999999999"}
	weights = weights[:1+rnd.IntN(1+rnd.IntN(len(weights)))]
	zones, isV6, untagged := []int{1, 2, 3, 5, 100}[rnd.IntN(5)], rnd.IntN(2) == 0, rnd.IntN(3)*rnd.IntN(6)
	return func() Member {
		at := parttest.Addr(rnd.IntN(200))
		if isV6 {
			at = fmt.Sprintf("[2001:db8:0:%x::%x]:7946", rnd.IntN(16), rnd.IntN(16))
		}
		id, err := swim.NewID(netip.MustParseAddrPort(at), 1+rnd.Uint64N(2))
		assert.Must(t, err)
		tags := map[string]string{"zone": fmt.Sprint(rnd.IntN(zones)), "weight": weights[rnd.IntN(len(weights))], "role": "cache"}
		if rnd.IntN(10) < untagged {
			delete(tags, "zone")
			tags[[]string{"zone", "Zone", "weights"}[rnd.IntN(3)]] = ""
		}
		m := Member{ID: id, State: []State{Alive, Alive, Alive, Suspect, Down, Left}[rnd.IntN(6)]}
		if rnd.IntN(20) >= untagged {
			m.metadata = metadata.Encode("", nil, tags)
		}
		return m
	}
}

func TestIndexReadsOnlyThePagesThatChanged(t *testing.T) {
	read := 0
	cache := ownerCache{includes: func(*Member) bool { read++; return true }}
	v := ownersOf(t, 20*pageSize, zoned(3))
	cache.of(v)
	for _, m := range []Member{v.pages[0][0], v.pages[7][0], v.pages[9][3], v.pages[len(v.pages)-1][0]} {
		for _, change := range []func(*draft){func(d *draft) { d.remove(m.ID.Addr()) }, func(d *draft) { d.set(m) }} {
			d := v.edit()
			change(d)
			read, v = 0, d.done()
			if x := cache.of(v); x != cache.of(v) || read == 0 || read > pageSize+1 {
				t.Errorf("a change of %v read %d members", m, read)
			}
		}
	}
}

func TestOnlyIncludedMembersOwnKeys(t *testing.T) {
	v := ownersOf(t, 10, untagged)
	chosen := v.pages[0][4]
	cache := ownerCache{includes: func(m *Member) bool { return *m == chosen }}
	assert.Equal(t, "owners", cache.of(v).owners("key", math.MaxInt), []Member{chosen})
}

// A scanClaim is the score of a member for a key.
type scanClaim struct {
	score  float64
	zone   string
	rank   int // how many members of the zone have a higher score
	member *Member
}

// before orders claims: first the best ones of each zone, then the second ones, and so on. So a
// member that comes or goes changes at most one owner.
func (c scanClaim) before(o scanClaim) int {
	return cmp.Or(cmp.Compare(c.rank, o.rank), cmp.Compare(o.score, c.score))
}

// scanOwners defines the owners: it is what the members of every release compute.
func scanOwners(v *view, key string, count int) []Member {
	if count < 1 {
		return nil
	}
	hash := rendezvous.HashKey(key)
	best := make([]scanClaim, 0, 8) // on the stack for most callers
	needed := 0.0                   // score of an owner
	for _, page := range v.pages {
		for i := range page {
			m := &page[i]
			if !m.State.Active() {
				continue
			}
			score := scanScore(m, hash, needed)
			if score <= needed {
				continue
			}
			best = addScanClaim(best, scanClaim{score: score, member: m})
			best = best[:min(len(best), count)]
			if last := best[len(best)-1]; len(best) == count && last.rank == 0 {
				needed = last.score
			}
		}
	}
	owners := make([]Member, len(best))
	for i, c := range best {
		owners[i] = *c.member
	}
	return owners
}

// addScanClaim inserts a claim into sorted ones. A member without a zone is a zone of its own.
func addScanClaim(best []scanClaim, c scanClaim) []scanClaim {
	c.zone, _ = c.member.Tag("zone")
	for i := range best {
		switch o := &best[i]; {
		case c.zone == "" || o.zone != c.zone:
		case o.score >= c.score:
			c.rank++
		default:
			o.rank++
		}
	}
	best = append(best, c)
	slices.SortStableFunc(best, scanClaim.before)
	return best
}

// scanScore returns how strong the claim of a member to a key is, or 0 if it is less than needed. The
// highest one wins, and the chance of that is proportional to the weight.
func scanScore(m *Member, key uint64, needed float64) float64 {
	weight := 1.0
	if tag, ok := m.Tag("weight"); ok {
		if w, err := strconv.Atoi(tag); err == nil && w >= 0 {
			weight = float64(w)
		}
	}
	random := (float64(scanMix(key^scanMix(m.ID.Addr().Number()))>>11) + 0.5) / (1 << 53)
	if weight < needed*(1-random) {
		return 0 // the logarithm is further from 0 than that, and slower
	}
	return -weight / math.Log(random)
}

func scanMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
