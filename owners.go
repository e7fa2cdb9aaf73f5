package selkie

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// Owners returns the members that a key belongs to, the most important one first: up to count active
// ones. Nodes that know the same members return the same owners. When a member comes or goes, only
// its own keys move, and one that restarts at its address owns what it did before.
//
// Two tags matter. A member with the tag weight=2 owns twice as many keys as one without, and with
// weight=0 it owns none. Weights are whole numbers. Owners have different values of the tag zone as
// far as there are enough.
//
// Owners uses rendezvous hashing. It takes no lock.
func (n *Node) Owners(key string, count int) []Member {
	return n.members.view().owners(key, count)
}

// A claim is the score of a member for a key.
type claim struct {
	score  float64
	zone   string
	rank   int // how many members of the zone have a higher score
	member *Member
}

// before orders claims: first the best ones of each zone, then the second ones, and so on. So a
// member that comes or goes changes at most one owner.
func (c claim) before(o claim) int {
	return cmp.Or(cmp.Compare(c.rank, o.rank), cmp.Compare(o.score, c.score))
}

func (v *view) owners(key string, count int) []Member {
	if count < 1 {
		return nil
	}
	hash := hashKey(key)
	best := make([]claim, 0, 8) // on the stack for most callers
	needed := 0.0               // score of an owner
	for _, page := range v.pages {
		for i := range page {
			m := &page[i]
			if !m.State.Active() {
				continue
			}
			score := m.score(hash, needed)
			if score <= needed {
				continue
			}
			best = addClaim(best, claim{score: score, member: m})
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

// addClaim inserts a claim into sorted ones. A member without a zone is a zone of its own.
func addClaim(best []claim, c claim) []claim {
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
	slices.SortStableFunc(best, claim.before)
	return best
}

// score returns how strong the claim of a member to a key is, or 0 if it is less than needed. The
// highest one wins, and the chance of that is proportional to the weight.
func (m *Member) score(key uint64, needed float64) float64 {
	weight := 1.0
	if tag, ok := m.Tag("weight"); ok {
		if w, err := strconv.Atoi(tag); err == nil && w >= 0 {
			weight = float64(w)
		}
	}
	random := (float64(mix(key^mix(m.ID.Addr().Number()))>>11) + 0.5) / (1 << 53)
	if weight < needed*(1-random) {
		return 0 // the logarithm is further from 0 than that, and slower
	}
	return -weight / math.Log(random)
}

// hashKey is FNV-1a. All members have to compute the same.
func hashKey(key string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(key) {
		hash = (hash ^ uint64(key[i])) * 1099511628211
	}
	return hash
}

// mix makes each bit of a number depend on all of its bits. It is the end of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
