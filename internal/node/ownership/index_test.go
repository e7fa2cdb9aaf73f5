package ownership

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// testOwners is shared, because the tests ask one view for many keys.
var testOwners = NewCache()

func ownersIn(v *view.View, key string, count int) []view.Member {
	return testOwners.Of(v).Owners(key, count, copyOf)
}

// shares returns how many of some keys each member owns, by its address.
func shares(v *view.View, keys, count int) map[netip.AddrPort]int {
	owned := make(map[netip.AddrPort]int)
	for i := range keys {
		for _, m := range ownersIn(v, fmt.Sprint("key-", i), count) {
			owned[m.Addr()]++
		}
	}
	return owned
}

func TestOwnersHaveTheirShares(t *testing.T) {
	const keys = 20_000
	weights := []int{1, 2, 3, 0, 4}
	v := viewtest.Tagged(t, len(weights), func(i int) map[string]string { return map[string]string{"weight": fmt.Sprint(weights[i])} })
	owned := shares(v, keys, 1)
	for i, weight := range weights {
		want := float64(keys*weight) / 10
		if got := float64(owned[netip.MustParseAddrPort(parttest.Addr(i))]); math.Abs(got-want) > 4*math.Sqrt(want) {
			t.Errorf("weight %d: %v keys, want about %v", weight, got, want)
		}
	}
	for at, got := range shares(viewtest.Tagged(t, 50, viewtest.Untagged), keys, 2) {
		if want := 2 * keys / 50.0; math.Abs(float64(got)-want) > 5*math.Sqrt(want) {
			t.Errorf("%v of 50 has %d keys, want about %v", at, got, want)
		}
	}
}

func TestOnlyTheKeysOfAMemberMove(t *testing.T) {
	long.Only(t)
	for name, tags := range map[string]func(int) map[string]string{
		"no zones": viewtest.Untagged, "2 zones": viewtest.Zoned(2), "3 zones": viewtest.Zoned(3), "10 zones": viewtest.Zoned(10),
	} {
		all := viewtest.Tagged(t, 20, tags)
		for gone := range all.All() {
			d := all.Edit()
			gone.State = swim.Down
			d.Set(gone)
			rest := d.Done()
			for i := range 200 {
				key := fmt.Sprint("key-", i)
				before, after := ownersIn(all, key, 3), ownersIn(rest, key, 3)
				kept := slices.DeleteFunc(slices.Clone(before), func(m view.Member) bool { return m.ID == gone.ID })
				lost := slices.ContainsFunc(kept, func(m view.Member) bool { return !slices.Contains(after, m) })
				if lost || len(kept) == 3 && !slices.Equal(before, after) {
					t.Fatalf("%s: %v is gone, and %s moved from %v to %v", name, gone, key, before, after)
				}
			}
		}
	}
}

func TestOwnersAreInDifferentZones(t *testing.T) {
	v := viewtest.Tagged(t, 30, viewtest.Zoned(3))
	for i := range 500 {
		zones := make(map[string]int)
		owners := ownersIn(v, fmt.Sprint("key-", i), 5)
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
	before := viewtest.Tagged(t, 10, viewtest.Untagged)
	d := before.Edit()
	for m := range before.All() {
		m.ID, _ = m.ID.Renew()
		m.State = swim.Suspect
		d.Set(m)
	}
	after := d.Done()
	for i := range 100 {
		key := fmt.Sprint("key-", i)
		if a, b := ownersIn(before, key, 2), ownersIn(after, key, 2); a[0].Addr() != b[0].Addr() || a[1].Addr() != b[1].Addr() {
			t.Errorf("%s moved from %v to %v", key, a, b)
		}
	}
}

// Programs of different versions have to agree.
func TestOwnersAreTheSameInEveryVersion(t *testing.T) {
	v := viewtest.Tagged(t, 10, viewtest.Zoned(3))
	for key, want := range map[string]string{
		"":         "[10.0.0.7:7946 alive 10.0.0.5:7946 alive 10.0.0.9:7946 alive]",
		"greeting": "[10.0.0.1:7946 alive 10.0.0.8:7946 alive 10.0.0.3:7946 alive]",
		"ключ":     "[10.0.0.4:7946 alive 10.0.0.5:7946 alive 10.0.0.9:7946 alive]",
	} {
		if got := fmt.Sprint(ownersIn(v, key, 3)); got != want {
			t.Errorf("%q belongs to %s, want %s", key, got, want)
		}
	}
}

func TestFewMembersOwnAll(t *testing.T) {
	v := viewtest.Tagged(t, 2, func(int) map[string]string { return map[string]string{"weight": "much"} })
	for count, want := range map[int]int{-1: 0, 0: 0, 1: 1, 2: 2, 3: 2} {
		if got := ownersIn(v, "", count); len(got) != want {
			t.Errorf("%d owners wanted, got %v", count, got)
		}
	}
}

// BenchmarkOwnersAfterAChange is a change of one member of 10,000 and the first call after it, beside a call
// that reads every member.
func BenchmarkOwnersAfterAChange(b *testing.B) {
	for _, zones := range []int{1, 3, 100} {
		for _, name := range []string{"index", "scan"} {
			b.Run(fmt.Sprintf("zones=%d/%s", zones, name), func(b *testing.B) {
				v, find := viewtest.Tagged(b, 10_000, viewtest.Zoned(zones)), ownersIn
				if name == "scan" {
					find = scanOwners
				}
				find(v, "key", 1)
				b.ReportAllocs()
				for b.Loop() {
					m, d := v.Pages()[rand.N(len(v.Pages()))][0], v.Edit()
					m.Incarnation++
					d.Set(m)
					v = d.Done()
					find(v, "key", 1)
				}
			})
		}
	}
}

func TestNegativeWeightIsIgnored(t *testing.T) {
	v := viewtest.Tagged(t, 1, func(int) map[string]string { return map[string]string{"weight": "-1"} })
	assert.Equal(t, "owners", len(ownersIn(v, "key", 1)), 1)
}

func TestMembersWithoutAZoneDoNotShareOne(t *testing.T) {
	v := viewtest.Tagged(t, 5, func(i int) map[string]string {
		if i < 2 {
			return map[string]string{"zone": "north", "weight": "1000"}
		}
		return nil
	})
	zone, _ := ownersIn(v, "key", 5)[4].Tag("zone")
	assert.Equal(t, "zone of the last owner", zone, "north")
}

func TestWeightZeroOwnsNothingEvenIfOwnersAreMissing(t *testing.T) {
	v := viewtest.Tagged(t, 1, func(int) map[string]string { return map[string]string{"weight": "0"} })
	assert.Equal(t, "owners", len(ownersIn(v, "key", 1)), 0)
}

func TestOwnersAreThoseOfAFullScan(t *testing.T) {
	for seed := range uint64(60) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		drawMember, size := memberDrawer(t, rnd), 1+rnd.IntN(1<<rnd.IntN(9))
		v, cache := new(view.View), NewCache()
		for _, changes := range []int{0, size, 1, 1, 3, size, 1} {
			d := v.Edit()
			for range changes {
				if m := drawMember(); rnd.IntN(4) > 0 {
					d.Set(m)
				} else {
					d.Remove(m.ID.Addr())
				}
			}
			v = d.Done()
			for _, count := range []int{0, 1, 1, 2, 2, 3, 3, 4, 5, 7, 12, 1 + rnd.IntN(40)} {
				key := fmt.Sprint(rnd.Int())
				if got, want := cache.Of(v).Owners(key, count, copyOf), scanOwners(v, key, count); !slices.Equal(got, want) {
					t.Fatalf("seed %d: %d owners of %s are %v, want %v", seed, count, key, got, want)
				}
			}
		}
	}
}

// memberDrawer returns a function that draws members of one kind of cluster. In half of the clusters many
// addresses have the same number.
func memberDrawer(t *testing.T, rnd *rand.Rand) func() view.Member {
	weights := []string{"1", "2", "0", "", "3", "-1", "+2", "02", "1.5", " 2", "much", "1000", fmt.Sprint(math.MaxInt), "99999999999999999999"}
	weights = weights[:1+rnd.IntN(1+rnd.IntN(len(weights)))]
	zones, isV6, untagged := []int{1, 2, 3, 5, 100}[rnd.IntN(5)], rnd.IntN(2) == 0, rnd.IntN(3)*rnd.IntN(6)
	return func() view.Member {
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
		m := view.Member{ID: id, State: []swim.State{swim.Alive, swim.Alive, swim.Alive, swim.Suspect, swim.Down, swim.Left}[rnd.IntN(6)]}
		if rnd.IntN(20) >= untagged {
			m.Metadata = metadata.Encode("", nil, tags)
		}
		return m
	}
}

func TestIndexReadsOnlyThePagesThatChanged(t *testing.T) {
	read := 0
	cache := Cache{includes: func(*view.Member) bool { read++; return true }}
	v := viewtest.Tagged(t, 20*view.PageSize, viewtest.Zoned(3))
	cache.Of(v)
	for _, m := range []view.Member{v.Pages()[0][0], v.Pages()[7][0], v.Pages()[9][3], v.Pages()[len(v.Pages())-1][0]} {
		for _, change := range []func(*view.Draft){func(d *view.Draft) { d.Remove(m.ID.Addr()) }, func(d *view.Draft) { d.Set(m) }} {
			d := v.Edit()
			change(d)
			read, v = 0, d.Done()
			if x := cache.Of(v); x != cache.Of(v) || read == 0 || read > view.PageSize+1 {
				t.Errorf("a change of %v read %d members", m, read)
			}
		}
	}
}

func TestOnlyIncludedMembersOwnKeys(t *testing.T) {
	v := viewtest.Tagged(t, 10, viewtest.Untagged)
	chosen := v.Pages()[0][4]
	cache := Cache{includes: func(m *view.Member) bool { return *m == chosen }}
	assert.Equal(t, "owners", cache.Of(v).Owners("key", math.MaxInt, copyOf), []view.Member{chosen})
}

// A scanClaim is the score of a member for a key.
type scanClaim struct {
	score  float64
	zone   string
	rank   int // how many members of the zone have a higher score
	member *view.Member
}

// before orders claims: first the best ones of each zone, then the second ones, and so on. So a
// member that comes or goes changes at most one owner.
func (c scanClaim) before(o scanClaim) int {
	return cmp.Or(cmp.Compare(c.rank, o.rank), cmp.Compare(o.score, c.score))
}

// scanOwners defines the owners: it is what the members of every release compute.
func scanOwners(v *view.View, key string, count int) []view.Member {
	if count < 1 {
		return nil
	}
	hash := rendezvous.HashKey(key)
	best := make([]scanClaim, 0, 8) // on the stack for most callers
	needed := 0.0                   // score of an owner
	for _, page := range v.Pages() {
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
	owners := make([]view.Member, len(best))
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
func scanScore(m *view.Member, key uint64, needed float64) float64 {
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

func copyOf(m *view.Member) view.Member { return *m }
