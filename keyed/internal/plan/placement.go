package plan

import (
	"hash/fnv"
	"slices"
)

// A placement chooses two hosts for each part by rendezvous hashing, so that only the parts of a
// host that comes or goes move.
type placement []candidate

type candidate struct {
	process Process
	number  uint64
	zone    string
}

// newPlacement returns the placement among the live hosts. Drained hosts take part only if no other
// stays, and leaving ones only if all leave.
func newPlacement(hosts []Host, facts Facts) placement {
	var byIntent [Leaving + 1]placement
	for _, h := range hosts {
		if !h.IsLive() {
			continue
		}
		fact := facts.Hosts[h.Process]
		c := candidate{process: h.Process, number: hashOf(fact.Name), zone: fact.Zone}
		isNamesake := func(other candidate) bool { return other.number == c.number }
		if fact.Name == "" || slices.ContainsFunc(byIntent[fact.Intent], isNamesake) {
			c.number = hashOf(h.ID.Addr().AddrPort().String())
		}
		byIntent[fact.Intent] = append(byIntent[fact.Intent], c)
	}
	for _, candidates := range byIntent {
		if len(candidates) > 0 {
			return candidates
		}
	}
	return nil
}

// wanted returns the best host for a part, and the best of another zone, or else the second best.
func (p placement) wanted(part int) []Process {
	first, _ := p.best(part, func(candidate) bool { return true })
	second, ok := p.best(part, func(c candidate) bool { return c.zone != first.zone })
	if !ok {
		second, ok = p.best(part, func(c candidate) bool { return c != first })
	}
	if !ok {
		return []Process{first.process}
	}
	return []Process{first.process, second.process}
}

func (p placement) best(part int, isAllowed func(candidate) bool) (best candidate, ok bool) {
	var highest uint64
	salt := mix(uint64(part) + 1)
	for _, c := range p {
		if score := mix(c.number ^ salt); (!ok || score > highest) && isAllowed(c) {
			best, highest, ok = c, score, true
		}
	}
	return best, ok
}

func hashOf(text string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return hash.Sum64()
}

// mix spreads each bit of a number over all bits. It is the finalizer of SplitMix64.
func mix(n uint64) uint64 {
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

// PartOf returns the part to which a key belongs. All releases must agree on it.
func PartOf(key string) int { return int(mix(hashOf(key)) % Parts) }
