package selkietest

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Fault is a kind of trouble that [Cluster.Shake] can draw.
type Fault uint8

// These are the faults. Each hits one member, unless it says otherwise.
const (
	Restarts   Fault = iota + 1 // The member stops cleanly, and starts again.
	Kills                       // It is killed, and starts again.
	PowerCuts                   // It loses power, and starts again.
	Freezes                     // It freezes.
	Partitions                  // Up to half of the members are separated from the others.
	Cuts                        // One link is cut, in one or both directions.
	BlockedUDP                  // The member can use only TCP.
	PacketLoss                  // All paths lose up to 30% of their packets.
	Delays                      // All paths take up to 300 ms longer.
	Wipes                       // The member is killed, and starts again without its disk.
)

const (
	// A fault and the calm after it each last up to longestFault. Short ones are more likely.
	shortestFault, longestFault = 100 * time.Millisecond, 40 * time.Second

	mostLoss  = 0.3
	mostDelay = 300 * time.Millisecond
)

// Shake disturbs the cluster for at least some time, with faults that it draws from a seed. Without
// a list, it draws from all kinds but Wipes. Run your workload on other goroutines meanwhile.
//
// The faults come one at a time, but the next may begin before the cluster has recovered. At the
// end the network is healed, and the members that were running run again. Shake stops early once
// the test has failed, so that the timeline ends with the cause.
//
// A seed repeats the faults, their members and their lengths. It does not repeat the order of
// goroutines and packets, so a bug with a short window may need several runs of its seed.
func (c *Cluster[P]) Shake(seed uint64, d time.Duration, kinds ...Fault) {
	c.t.Helper()
	if len(kinds) == 0 {
		kinds = []Fault{Restarts, Kills, PowerCuts, Freezes, Partitions, Cuts, BlockedUDP, PacketLoss, Delays}
	}
	members := slices.DeleteFunc(c.Members(), func(m *Member[P]) bool { return !m.current().isAlive() })
	if len(members) == 0 {
		c.t.Fatal("selkietest: there is no running member to shake")
	}
	c.timeline.noteSeed(seed)
	random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // The faults must follow from the seed.
	// Only planned time counts, so that the number of faults does not depend on how long a stop takes.
	for planned := time.Duration(0); planned < d && !c.hasFailed(); {
		random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		length, calm := drawLength(random), drawLength(random)
		undo := c.inject(kinds[random.IntN(len(kinds))], members, length, random)
		c.sleepUnlessFailed(length)
		undo()
		c.sleepUnlessFailed(calm)
		planned += length + calm
	}
}

func drawLength(random *rand.Rand) time.Duration {
	share := random.Float64()
	return (shortestFault + time.Duration(share*share*float64(longestFault-shortestFault))).Round(time.Millisecond)
}

func (c *Cluster[P]) sleepUnlessFailed(d time.Duration) {
	const step = time.Second
	for ; d > 0 && !c.hasFailed(); d -= step {
		time.Sleep(min(d, step))
	}
}

// inject begins a fault at the first of some members, and returns the function that ends it.
func (c *Cluster[P]) inject(kind Fault, members []*Member[P], length time.Duration, random *rand.Rand) (undo func()) {
	c.t.Helper()
	first := members[0]
	switch kind {
	case Restarts:
		first.Stop()
		return first.Restart
	case Kills:
		first.Kill()
		return first.Restart
	case PowerCuts:
		first.CutPower()
		return first.Restart
	case Wipes:
		first.Kill()
		first.Wipe()
		return first.Restart
	case Freezes:
		first.Freeze(length)
		return func() {}
	case Delays:
		inZone, betweenZones := c.network.latencies()
		delay := time.Duration(random.Int64N(int64(mostDelay))).Round(time.Millisecond)
		c.SetLatency(inZone+delay, betweenZones+delay)
		return func() { c.SetLatency(inZone, betweenZones) }
	case Partitions:
		c.Partition(members[:1+random.IntN(max(len(members)/2, 1))]...)
	case Cuts:
		cut := []func(a, b *Member[P]){c.Cut, c.CutOneWay}[random.IntN(2)]
		cut(first, members[len(members)-1])
	case BlockedUDP:
		c.BlockUDP(first)
	case PacketLoss:
		c.SetLoss(mostLoss * random.Float64())
	default:
		c.t.Fatalf("selkietest: there is no fault %d", kind)
	}
	return c.Heal
}
