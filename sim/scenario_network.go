package sim

import (
	"math"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// The network is partitioned into halves, first for less time than tombstones last, then
// for longer. All seeds restart meanwhile. The halves must merge without any other
// restart.
var longPartition = script{
	name:    "long-partition",
	text:    "The network is partitioned for less time than tombstones last, then for longer, and all seeds restart meanwhile. The halves merge without another restart (L7).",
	profile: LAN.with(func(c *swim.Config) { c.ForgetAfter = 10 * time.Minute }),
	steps: func(w *scenarioWorld) {
		w.form(12)
		for _, long := range []time.Duration{4 * time.Minute, 25 * time.Minute} {
			cut := w.Partition(nodeRange(0, 6), nodeRange(6, 12))
			w.Run(long / 2)
			w.each(Nodes(0, 1, 2), func(n *Node) { n.Start(Boot{}) }) // the seeds
			w.Run(long / 2)
			cut.End()
			// Each lost member and each seed is contacted once in a round.
			w.mustAgree("L7", 8*time.Minute)
		}
	},
}

// A and C cannot reach each other, but B reaches both. Then A is cut off for 43 seconds,
// which once happened to half of a service.
var nonTransitive = script{
	name:    "non-transitive",
	text:    "For ten minutes A and C reach each other only through B. No member is declared down (L12). Then A is cut off for 43 seconds, and the cluster heals soon after (L7, L11).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		a, b, c := nodeRange(0, 4), nodeRange(4, 12), nodeRange(12, 16)
		w.form(16)
		heard := w.countNotifications(nil, nil)
		cut := w.Partition(a, c)
		w.Run(10 * time.Minute)
		w.check("L12", heard.downs == 0, "%d downs of members that relays could reach, the last: %s", heard.downs, heard.last)
		cut.End()
		w.mustAgree("L3", 2*time.Minute)

		among := w.countNotifications(w.others(a), w.others(a))
		cut = w.Partition(a, append(b, c...))
		w.Run(43 * time.Second)
		cut.End()
		w.mustAgree("L7", 5*time.Minute)
		w.check("L11", among.downs == 0, "%d downs between connected members, the last: %s", among.downs, among.last)
	},
}

// One node loses its network and suspects all others. It gossips that as soon as it is
// back. Then 60 % of the nodes lose their networks at once, each alone.
var isolatedObserver = script{
	name:    "isolated-observer",
	text:    "One node loses its network and suspects all others, then 60 % lose theirs at once. Connected members do not hold each other down (L12), and the cluster heals soon after (L7).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		w.form(20)
		isolate := func(isolated Set, long time.Duration) {
			others := w.countNotifications(w.others(isolated), w.others(isolated))
			var cuts []*Partition
			for _, n := range isolated {
				cuts = append(cuts, w.Partition(Nodes(n), w.others(Nodes(n))))
			}
			w.Run(long)
			w.each(isolated, func(n *Node) {
				w.check("S8", n.core.NumActive() == 0, "%d still holds %d members active after %v alone", n.number, n.core.NumActive(), long)
			})
			for _, cut := range cuts {
				cut.End()
			}
			w.mustAgree("L7", 5*time.Minute)
			w.check("L12", others.downs == 0, "%d downs because of isolated members, the last: %s", others.downs, others.last)
		}
		isolate(Nodes(7), 5*time.Minute)
		isolate(nodeRange(8, 20), 5*time.Minute)
	},
}

// The network fails for three seconds. Then all members request the full member list from
// three others at once, on narrow paths. An answer takes longer than the timeout.
var syncStorm = script{
	name:    "sync-storm",
	text:    "After an outage of 3 s all members request the whole member list from three others at once, on narrow paths. No member loses its identity (L4), and all agree (L3).",
	profile: LAN.with(func(c *swim.Config) { c.MaxPacket = 400 }),
	steps: func(w *scenarioWorld) {
		const nodes = 48
		w.Grow(nodes)
		w.mustAgree("L5", 3*time.Minute)
		heard := w.countNotifications(nil, nil)
		blip := w.Impair("blip", nil, nil, Link{Cut: true})
		w.Run(3 * time.Second)
		blip.End()
		narrow := w.Impair("narrow", nil, nil, Link{Queue: Queue{Rate: 10, Length: 4}, Latency: Latency{Constant, 150 * time.Millisecond, 0}})
		for _, n := range w.nodes {
			for i := uint32(1); i <= 3; i++ {
				to := ID{Node: (n.number + i*11) % nodes}
				n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(to, rt) })
			}
		}
		w.Run(time.Minute)
		narrow.End()
		w.mustAgree("L3", 2*time.Minute)
		w.check("L4", w.renewals() == 0, "%d members took a new identity", w.renewals())
		// All members suspect each other at once. If gossip misses a member with a
		// refutation, that member declares a down that ends with the next packet between
		// the two. This is rare: once in some thousand.
		w.check("L4", heard.shared <= nodes*nodes/500, "%d confirmed downs, the last: %s", heard.shared, heard.last)
	},
}

// Two members hold each other down. When they can talk again, each tells the other that
// it is down. This exchange must end.
var deadTalk = script{
	name:    "dead-talk",
	text:    "Two members hold each other down: first alone, then in a larger cluster, then without a next identity. Their exchange ends when they can talk (S14, L8), and they rejoin if they can (L6).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		separate := func(sides ...Set) {
			cut := w.Partition(sides...)
			w.Run(2 * time.Minute)
			w.each(nil, func(n *Node) {
				w.require(n.core.NumActive() == len(sides[0])-1, "the sides do not hold each other down")
			})
			cut.End()
			for range 120 {
				// A probe is two packets. Gossip goes to at most three members every 200
				// ms.
				packets, _ := w.traffic(time.Second)
				w.check("S14", packets <= 20, "%.0f packets from each member in one second", packets)
			}
			packets, _ := w.traffic(time.Minute)
			w.check("L8", packets <= 4, "%.1f packets per second from each member, long after", packets)
		}
		w.form(2)
		separate(Nodes(0), Nodes(1))
		w.mustAgree("L6", 3*time.Minute)

		w.form(2)
		separate(Nodes(0, 2), Nodes(1, 3))
		w.mustAgree("L6", 3*time.Minute)

		for _, n := range w.nodes { // no later identity exists
			n.Start(Boot{Life: math.MaxUint32})
			n.core.Believe(nil)
		}
		w.mustAgree("L3", 3*time.Minute)
		separate(Nodes(0, 2), Nodes(1, 3))
		w.require(slices.ContainsFunc(w.nodes, func(n *Node) bool { return !n.takesPart() }), "no member is down for good")
	},
}
