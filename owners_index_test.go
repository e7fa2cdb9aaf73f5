package selkie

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
	"github.com/selkie-go/selkie/swim"
)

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
		at := addr(rnd.IntN(200))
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
			m.metadata = newMetadata("", nil, tags)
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

// scanOwners defines the owners: it is what members of earlier versions compute.
func scanOwners(v *view, key string, count int) []Member {
	if count < 1 {
		return nil
	}
	hash := hashKey(key)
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
