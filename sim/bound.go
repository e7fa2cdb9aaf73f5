package sim

import (
	"math/bits"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// spreadFactor is c in the dissemination bound D, which is c·log2(N+1) rounds of gossip.
// TestUpdatesReachAllMembersInTime measures it: with the usual number of transmissions
// and without loss, 98 of 100 updates reach all members within 0.8·log2(N+1) rounds.
//
// Gossip chooses its targets at random, so an update can miss a member at any bound. Such
// a member learns of the change when the changed member probes it. Promises that must
// hold in every run therefore include the time for that probe.
const spreadFactor = 2

// bounds computes the time limits of the promises. For each setting it uses the slowest
// value of all nodes.
type bounds struct {
	nodes int // number of nodes that ever took part
	seeds int
	slow  swim.Config
	codec swim.Codec[ID] // It gives the largest sizes of a header and an update.
	// unsynced is true if the wire has no digests.
	unsynced bool
	// lost is the largest number of lost members at one node, made-up members included.
	lost int
	// conflicts is true if a node has renewed so often that its next renewal may wait.
	conflicts bool
}

// boundsOf returns the bounds for a cluster.
func boundsOf(wire Wire, nodes, seeds int, configs ...swim.Config) bounds {
	slow := configs[0].WithDefaults()
	slow.ForgetAfter = time.Duration(never)
	for _, c := range configs {
		if c.ForgetAfter != swim.Off {
			slow.ForgetAfter = min(slow.ForgetAfter, c.WithDefaults().ForgetAfter)
		}
	}
	for _, c := range configs[1:] {
		c = c.WithDefaults()
		slow.Period = max(slow.Period, c.Period)
		slow.SuspicionFactor = max(slow.SuspicionFactor, c.SuspicionFactor)
		slow.MaxSuspicion = max(slow.MaxSuspicion, c.MaxSuspicion)
		slow.Confirmations = max(slow.Confirmations, c.Confirmations)
		slow.MaxHealth = max(slow.MaxHealth, c.MaxHealth)
		slow.DeafLimit = max(slow.DeafLimit, c.DeafLimit)
		slow.LongestPause = max(slow.LongestPause, c.LongestPause)
		slow.RestartGrace = max(slow.RestartGrace, c.RestartGrace)
		slow.HoldStreams = slow.HoldStreams || c.HoldStreams
		slow.Gossip = slower(slow.Gossip, c.Gossip)
		slow.Announce = slower(slow.Announce, c.Announce)
		slow.AnnounceDown = slower(slow.AnnounceDown, c.AnnounceDown)
		slow.MaxMembers = min(slow.MaxMembers, c.MaxMembers)
		slow.MaxTombstones = min(slow.MaxTombstones, c.MaxTombstones)
		slow.MaxNewMembers = min(slow.MaxNewMembers, c.MaxNewMembers)
		slow.MaxPacket = min(slow.MaxPacket, c.MaxPacket)
		slow.RoundTrip = min(slow.RoundTrip, c.RoundTrip)
		slow.StallLimit = min(slow.StallLimit, c.StallLimit)
		slow.Transmissions.Factor = min(slow.Transmissions.Factor, c.Transmissions.Factor)
		slow.Transmissions.Least = min(slow.Transmissions.Least, c.Transmissions.Least)
	}
	return bounds{nodes: nodes, seeds: seeds, slow: slow, codec: wire.plainCodec(), unsynced: wire == WireFoca}
}

// slower combines the longer period and the lower number of two tasks. Off is the
// slowest.
func slower(a, b swim.Task) swim.Task {
	if a.Every == swim.Off || b.Every == swim.Off {
		return swim.Task{Every: swim.Off, Num: 1}
	}
	return swim.Task{Every: max(a.Every, b.Every), Num: min(a.Num, b.Num)}
}

// round is the time between two rounds of gossip. Without gossip, updates spread with the
// probes.
func (b *bounds) round() time.Duration {
	if b.slow.Gossip.Every == swim.Off {
		return b.slow.Period
	}
	return b.slow.Gossip.Every
}

// spread is D, the time in which an update usually reaches all connected members:
// c·log2(N+1) rounds.
func (b *bounds) spread() time.Duration {
	return time.Duration(spreadFactor*bits.Len(uint(b.nodes))) * b.round()
}

// reach is the time in which an update about a member certainly reaches all others. It
// includes the member's own probes of the members that gossip missed.
func (b *bounds) reach() time.Duration {
	return b.spread() + b.rounds() + b.recovery() + b.slow.Period
}

// least is Min, the shortest suspicion timeout (rule 4.2), rounded up.
func (b *bounds) least() time.Duration {
	const log10of2 = 19729 // in units of 1/one, rounded up
	log10 := log2(uint64(max(b.nodes, 1)))*log10of2/one + 1
	refute := time.Duration(b.slow.SuspicionFactor) * b.slow.Period / one * time.Duration(max(one, log10))
	return max(refute, b.slow.LongestPause+2*b.round())
}

// suspicion is Max, the longest suspicion timeout (rule 4.1).
func (b *bounds) suspicion() time.Duration {
	longest := b.least()
	if b.slow.Confirmations != swim.Off {
		longest *= time.Duration(b.slow.MaxSuspicion)
	}
	if b.slow.HoldStreams {
		longest += max(b.slow.RestartGrace, 0) // its process may end at the last moment (rule 11.4)
	}
	return longest + time.Duration(bits.Len(uint(b.nodes)))*b.round()
}

// deaf is the extra time of a suspicion at a node that gets no answers (rule 4.12).
func (b *bounds) deaf() time.Duration { return max(b.slow.DeafLimit, 0) }

// rounds is the longest time until a member has probed a given other one (rule 3.2).
func (b *bounds) rounds() time.Duration {
	return time.Duration(b.turns(uint32(max(b.nodes, 1)))) * b.slow.Period
}

// turns is the number of probes in which each member is probed at least once. That is
// 2N-1, or twice that if every second probe goes to the neighbour on the ring.
func (b *bounds) turns(members uint32) uint32 {
	turns := 2*members - 1
	if b.slow.LongestPause != swim.Off {
		turns *= 2
	}
	return turns
}

// recovery is the additional time until a member with the worst health score probes at
// the usual rate again, if all probes are answered.
func (b *bounds) recovery() time.Duration {
	s := time.Duration(max(b.slow.MaxHealth, 0))
	return b.slow.Period * s * (s + 3) / 2
}

// slowdown is the factor by which the worst health score scales a period.
func (b *bounds) slowdown() time.Duration { return time.Duration(1 + max(b.slow.MaxHealth, 0)) }

// complete is the limit of L1: a crashed process is down or forgotten at each correct
// observer. An observer needs no other member for that, because an unconfirmed down
// counts. The factor h scales the rounds of an observer with a bad health score (rule
// 3.10). It is 1 for an observer that probes at the usual rate.
func (b *bounds) complete(h time.Duration) time.Duration {
	return h*b.rounds() + 2*h*b.slow.Period + b.suspicion() + b.deaf() + b.spread()
}

// known is J of L5, the time until all members know a new process. The process asks its
// seeds after one period, after two more, and so on (rule 6.6), but at least at the rate
// of the task. One of the seeds is running. The update then needs the time D.
func (b *bounds) known() time.Duration {
	wait, sum := b.slow.Period, time.Duration(0)
	if b.slow.AnnounceDown.Every == swim.Off {
		return wait + b.reach() // the owner announces it
	}
	for range turns(b.seeds, b.slow.AnnounceDown) {
		sum += min(wait, b.slow.AnnounceDown.Every)
		wait *= 2
	}
	return sum + b.slow.Period + b.reach()
}

// knows is J' of L5, the time until a new process knows all members. It learns most of
// them from the member list and gossip, the rest by digests.
func (b *bounds) knows() time.Duration { return b.known() + b.repair() }

// repair is the time until a member learns of an update that gossip missed. With digests,
// one of its probes finds the difference and starts a reconciliation, which may have been
// delayed after failed ones. Without digests the member must be probed by all others, or
// get a feed that contains them.
func (b *bounds) repair() time.Duration {
	if b.unsynced {
		return b.rounds() + b.slow.Period + b.feeds()
	}
	return b.spread() + b.recovery() + longestPutOff*b.slow.Period
}

// share is the limit of L14, from when all members agree. In each period a member
// compares its map with one other, and may have to wait after exchanges that found
// nothing.
func (b *bounds) share() time.Duration {
	return time.Minute + time.Duration(20+4*bits.Len(uint(b.nodes)))*b.slow.Period
}

// longestPutOff is the longest delay of a reconciliation in periods, with some for the
// reconciliation itself.
const longestPutOff = 16 + 4

// feeds is the time until two members that gossip missed learn of each other by feeds. A
// feed is a random sample of the members, so this is no strict limit. It allows for four
// times the expected time.
func (b *bounds) feeds() time.Duration {
	if b.slow.Announce.Every == swim.Off {
		return 0
	}
	room := max((b.slow.MaxPacket-b.codec.MaxHeader())/b.codec.MaxUpdate(), 1)
	return 4 * b.slow.Announce.Every * time.Duration((b.nodes+room-1)/room)
}

// rejoin is the limit of L6: a member that was declared down or restarted is up at all
// members that can reach it.
func (b *bounds) rejoin() time.Duration {
	wait := b.slow.Period / 2
	if b.conflicts {
		wait = 8 * b.slow.Period
	}
	return 2*b.slow.Period + wait + b.reach()
}

// heal is H of L7, the time until each member has contacted all its lost members and its
// seeds, and these are back everywhere. All other members may be lost.
func (b *bounds) heal() time.Duration {
	lost := max(b.nodes-1, b.lost) + b.seeds
	return b.slow.AnnounceDown.Every*time.Duration(turns(lost, b.slow.AnnounceDown)) + b.reach()
}

// turns is how often a task must run to handle a number of members.
func turns(count int, t swim.Task) int { return (count + t.Num - 1) / max(t.Num, 1) }

// agree is the limit of L3: after the last fault all members have the same records.
// Running suspicions end (Max), crashed members are detected (L1), lost members are
// contacted (H) and renew (L6), and missed updates are repaired (J').
func (b *bounds) agree() time.Duration {
	sum := b.suspicion() + b.complete(b.slowdown()) + b.rejoin() + b.knows()
	if b.slow.AnnounceDown.Every != swim.Off {
		sum += b.heal()
	}
	return sum
}

// largestAnnounce is the size to which an announce is padded at most, before it is sealed.
const largestAnnounce = 1200

// quietBytes is B of L8, the highest average rate of bytes per member while nothing
// changes. A probe is a ping and an ack. An announce is answered by a feed. Each task may
// run once more than its period says. The rate does not depend on the number of members.
// Sealing adds some bytes to each packet.
func (b *bounds) quietBytes(over time.Duration, added int) float64 {
	often := func(every time.Duration) float64 { return float64(over/every + 1) }
	answered := float64(2 * (max(largestAnnounce, b.slow.MaxPacket) + added))
	bytes := often(b.slow.Period) * 2 * float64(b.codec.MaxHeader()+b.codec.MaxUpdate()+added)
	for _, t := range []swim.Task{b.slow.Announce, b.slow.AnnounceDown} {
		if t.Every != swim.Off {
			bytes += often(t.Every) * float64(t.Num) * answered
		}
	}
	return bytes / over.Seconds()
}

// loneBytes is the rate that a member may add to quietBytes while it is alone and a seed is gone.
// If it holds streams, it contacts its seeds every two periods, and gets no answer (rule 11.8).
func (b *bounds) loneBytes(over time.Duration, added int) float64 {
	if !b.slow.HoldStreams {
		return 0
	}
	rounds := int(over/(2*b.slow.Period)) + 1
	return float64(rounds*b.slow.AnnounceDown.Num*(largestAnnounce+added)) / over.Seconds()
}

// gossipsEnough reports whether updates are sent so often, to so many members and in such
// large packets, that D holds.
func (b *bounds) gossipsEnough() bool {
	usual := swim.Config{}.WithDefaults().Transmissions
	t := b.slow.Transmissions
	return b.slow.Gossip.Every != swim.Off && b.slow.Gossip.Num >= 3 &&
		t.Factor >= usual.Factor && t.Least >= usual.Least && b.slow.MaxPacket >= 1200
}

// hasRoom reports whether each member can remember all others.
func (b *bounds) hasRoom() bool {
	return min(b.slow.MaxMembers, b.slow.MaxTombstones, b.slow.MaxNewMembers) >= b.nodes
}

// longestDelay returns the longest latency of a network without faults, and false if
// there is no limit.
func longestDelay(p Profile) (longest time.Duration, ok bool) {
	for _, row := range p.Links {
		for _, l := range row {
			most, bounded := l.Latency.most()
			if !bounded {
				return 0, false
			}
			longest = max(longest, most)
		}
	}
	return longest, true
}

// most returns the longest latency, and false if it can be too long to be useful.
func (l Latency) most() (time.Duration, bool) {
	switch l.Shape {
	case Constant:
		return l.Typical, true
	case Bimodal:
		return max(l.Typical, l.Tail), true
	case Lognormal:
		s := newSampler(l)
		return s.stretch(quantiles[len(quantiles)-1]), true
	case Exponential:
		return 45 * l.Typical, true // log(2^64)
	default:
		return 0, false
	}
}

// configs returns the different configurations of some nodes.
func configs(nodes []*Node) []swim.Config {
	var all []swim.Config
	for _, n := range nodes {
		if c := n.core.Config(); !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}
