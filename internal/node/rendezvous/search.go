package rendezvous

import (
	"math"
	"slices"
)

// A Candidate is a member's score for a lookup key. A member's chance of the highest score is
// proportional to its weight.
type Candidate struct {
	score float64
	seat  seat
	rank  int  // how many members of the zone have a higher score
	turn  seat // turn breaks ties between equal scores.
}

// before orders claims: first the best ones of each zone, then the second ones, and so on. So a
// member that comes or goes changes at most one owner.
func (c Candidate) before(o Candidate) bool {
	switch {
	case c.rank != o.rank:
		return c.rank < o.rank
	case c.score != o.score:
		return c.score > o.score
	}
	return c.turn < o.turn
}

// addClaim inserts a candidate into a sorted list, which it limits to keep entries.
func addClaim(best []Candidate, c Candidate, keep int) []Candidate {
	at := len(best)
	for at > 0 && c.before(best[at-1]) {
		at--
	}
	if at == keep {
		return best
	}
	return slices.Insert(best[:min(len(best), keep-1)], at, c)
}

// needed returns the score below which a candidate cannot be among the first keep entries of best.
func needed(best []Candidate, keep int) float64 {
	if len(best) < keep || best[keep-1].rank > 0 {
		return 0
	}
	return best[keep-1].score
}

// FewOwners is the largest number of owners that a search can find without a heap allocation.
const FewOwners = 8

// Position returns the member's page times the page size, plus its index in the page.
func (c Candidate) Position() int { return int(c.seat) }

// Search returns up to count owners of a key, the most important one first. count must be positive.
// It uses the memory of best, which must be empty, so a caller that needs few owners can keep them
// on its stack.
func (x *Table) Search(best []Candidate, key string, count int) []Candidate {
	hash := beginMix(HashKey(key))
	best = x.zoneless.best(best, hash, count, 0)
	// A zone's second-best member ranks behind the best of every other zone, and behind every
	// member without a zone.
	depth := max(1, count-len(best)-max(0, len(x.zones)-1))
	ofZone := make([]Candidate, 0, FewOwners)
	for _, z := range x.zones {
		ofZone = z.best(ofZone[:0], hash, depth, needed(best, count))
		rankClaims(ofZone)
		for _, c := range ofZone {
			best = addClaim(best, c, count)
		}
	}
	return best
}

// rankClaims assigns ranks to the sorted candidates of one zone.
//
// Two IPv6 addresses can have the same number, and so equal scores. All versions must order them
// alike: as a stable sort does that is repeated after each member, in the order of addresses. That
// puts a claim behind its equals when it is added, and in front of them when a later member of its
// zone outranks it.
func rankClaims(claims []Candidate) {
	var last seat
	for i := range claims {
		c := &claims[i]
		c.rank = i
		last = max(last, c.seat)
		if last > c.seat {
			c.turn = -last
		}
	}
}

// best adds the best candidates of a zone to an empty list, without ranks. It may leave out scores
// below least.
func (z zone) best(claims []Candidate, key uint64, keep int, least float64) []Candidate {
	draws := make([]draw, 0, FewOwners)
	for i := range z {
		c := &z[i]
		draws = highestDraws(draws[:0], c.hashes, key, keep)
		for _, d := range draws {
			random := (float64(d.hash>>11) + 0.5) / (1 << 53)
			if c.weight < max(least, needed(claims, keep))*(1-random) {
				break // |log(random)| is at least 1-random, so the score is too low, and the slow logarithm can be skipped.
			}
			at := c.seats[d.index]
			claims = addClaim(claims, Candidate{score: -c.weight / math.Log(random), seat: at, turn: at}, keep)
		}
	}
	return claims
}

// A draw is the hash of a key and a member. At equal weights a higher one has a higher score.
type draw struct {
	hash  uint64
	index int
}

// highestDraws adds the highest draws of some members to an empty list, in order. Of equal ones the
// earlier is first. The key and the hashes have passed beginMix.
func highestDraws(draws []draw, hashes []uint64, key uint64, keep int) []draw {
	if keep == 1 && len(hashes) <= fewHashes {
		return append(draws, highestDraw(hashes, key))
	}
	var least uint64
	for i := 0; ; i++ {
		if i += skipLower(hashes[i:], key, least); i == len(hashes) {
			return draws
		}
		d := draw{endMix(stirMix(key ^ hashes[i])), i}
		if len(draws) < keep {
			draws = append(draws, d)
		} else if d.hash <= draws[keep-1].hash {
			continue
		}
		at := len(draws) - 1
		for ; at > 0 && draws[at-1].hash < d.hash; at-- {
			draws[at] = draws[at-1]
		}
		if draws[at] = d; len(draws) == keep {
			least = draws[keep-1].hash >> 33 << 33 // endMix does not change these high bits.
		}
	}
}

// fewHashes is the largest number of members for which highestDraw is faster than a search with
// skipLower.
const fewHashes = 128

// highestDraw has no branch that the processor can mispredict.
//
//go:noinline
func highestDraw(hashes []uint64, key uint64) (d draw) {
	for i, h := range hashes {
		if h = endMix(stirMix(key ^ h)); h > d.hash {
			d = draw{h, i}
		}
	}
	return d
}

// skipLower returns the index of the first draw that reaches least before endMix, or len(hashes).
// It is the hot loop of a search.
func skipLower(hashes []uint64, key, least uint64) int {
	rest := hashes
	for len(rest) >= 4 && stirMix(key^rest[0]) < least && stirMix(key^rest[1]) < least &&
		stirMix(key^rest[2]) < least && stirMix(key^rest[3]) < least {
		rest = rest[4:]
	}
	for len(rest) > 0 && stirMix(key^rest[0]) < least {
		rest = rest[1:]
	}
	return len(hashes) - len(rest)
}

// HashKey returns the 64-bit FNV-1a hash of key. All members must use the same hash function.
func HashKey(key string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(key) {
		hash = (hash ^ uint64(key[i])) * 1099511628211
	}
	return hash
}

// mix makes each bit of a number depend on all of its bits. It is the end of SplitMix64.
func mix(x uint64) uint64 { return endMix(stirMix(beginMix(x))) }

// beginMix of a^b is beginMix(a)^beginMix(b), so it is done once for each key and member.
func beginMix(x uint64) uint64 { return x ^ x>>30 }

func stirMix(x uint64) uint64 {
	x *= 0xbf58476d1ce4e5b9
	return (x ^ x>>27) * 0x94d049bb133111eb
}

func endMix(x uint64) uint64 { return x ^ x>>31 }
