package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// The cluster doubles within a minute. The costs of a node must not grow with the size of
// the cluster. Otherwise there is a size at which all nodes fail together.
var scaleCliff = script{
	name:    "scale-cliff",
	text:    "The cluster doubles within a minute. All members know each other (L5), none is declared down (L2), and each has as much traffic and as many timers as before (L8, L16).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		half := 64 * w.size
		w.Grow(half)
		w.mustAgree("L5", 2*time.Minute)
		_, before := w.traffic(2 * time.Minute)
		heard := w.countNotifications(nil, nil)
		for range half {
			w.Grow(1)
			w.Run(time.Minute / time.Duration(half))
		}
		w.mustAgree("L5", 3*time.Minute)
		_, after := w.traffic(2 * time.Minute)
		w.check("L8", after <= 1.2*before, "each member sends %.0f bytes in a second, was %.0f", after, before)
		w.check("L2", heard.downs == 0, "%d downs, the last: %s", heard.downs, heard.last)
		for _, n := range w.nodes {
			w.check("L16", w.timers(n) <= 16, "%d has %d timer events outstanding without work", n.number, w.timers(n))
		}
	},
}

// The cluster runs for thirty years with a restart now and then. Then all members
// restart. A plausibility limit that never moves would refuse their new identities.
var oldCluster = script{
	name: "old-cluster",
	text: "Thirty years pass with a restart now and then. Then all members restart, one without its disk and clock. The cluster accepts all new identities (S4), and no member is declared down (L2).",
	profile: LAN.with(func(c *swim.Config) {
		const day = 24 * time.Hour
		c.Period, c.StallLimit, c.DeafLimit, c.ForgetAfter = 12*time.Hour, swim.Off, day, 45*day
		c.Gossip.Every, c.Announce.Every, c.AnnounceDown.Every = time.Hour, day, day
	}),
	steps: func(w *scenarioWorld) {
		const year = 365 * 24 * time.Hour
		w.Grow(5)
		w.mustAgree("L5", 30*24*time.Hour)
		heard := w.countNotifications(nil, nil)
		for range 30 {
			w.Run(year)
			w.Node(4).Start(Boot{})
		}
		w.mustAgree("S4", year/12)
		for _, n := range w.nodes { // back to the usual probes
			n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Configure(LAN.Config, rt) })
		}
		w.Run(time.Minute)
		for _, n := range w.nodes {
			n.Start(Boot{Config: LAN.Config})
			w.mustAgree("S4", 2*time.Minute)
		}
		w.check("L2", heard.downs == 0, "%d downs, the last: %s", heard.downs, heard.last)
		w.Node(4).Start(Boot{Config: LAN.Config, Life: 1})
		w.mustAgree("S4", 2*time.Minute)
	},
}

// A million identities join and leave. One process crashes every five seconds for six
// hours. The members remember all of them for some time, and then forget them.
var tombstones = script{
	name: "tombstones",
	text: "A million members join and leave, and a process restarts every 5 s for 6 h. Memory and gossip are limited (S15, L16), and in the end no tombstone is left (L16).",
	profile: LAN.with(func(c *swim.Config) {
		c.ForgetAfter, c.MaxTombstones = 10*time.Minute, 2000
		c.Announce.Every = 10 * time.Minute
	}),
	steps: func(w *scenarioWorld) {
		w.form(3)
		w.Run(time.Minute)
		quiet := w.timers(w.Node(0))
		bounded := func() {
			for _, n := range w.nodes {
				if !n.running {
					continue
				}
				s := n.core.Stats()
				known := s.Alive + s.Suspect + s.Unconfirmed + s.Down + s.Left
				w.check("L16", s.Down+s.Left <= 2000, "%d holds %d tombstones", n.number, s.Down+s.Left)
				w.check("S15", s.Backlog <= known+1, "%d has %d updates to send about %d members", n.number, s.Backlog, known)
				w.check("L16", w.timers(n) <= 16+2*known, "%d has %d timer events outstanding for %d members", n.number, w.timers(n), known)
			}
		}
		w.oracle.distrust("made-up members")
		batch := make([]swim.Update[ID], 1000)
		for i := range 1000 * w.size { // one core learns of them from its owner
			for _, state := range []swim.State{swim.Alive, swim.Left} {
				for j := range batch {
					batch[j] = swim.Update[ID]{Member: swim.Member[ID]{ID: ID{Node: uint32(1_000_000 + 1000*i + j), Life: 1}, State: state}}
				}
				w.Node(0).Apply(batch, i%100 == 0)
			}
			if i%100 == 0 {
				w.Run(time.Second)
				bounded()
			}
		}
		w.oracle.trustAgain()
		looping := w.Node(2)
		for range 6 * 3600 / 5 {
			looping.Start(Boot{})
			w.Run(3 * time.Second)
			looping.Crash()
			w.Run(2 * time.Second)
		}
		bounded()
		looping.Start(Boot{})
		w.Run(21 * time.Minute) // the last members to learn of a crash forget it last
		w.mustAgree("L3", time.Minute)
		for _, n := range w.nodes {
			s := n.core.Stats()
			w.check("L16", s.Down+s.Left == 0, "%d still holds %d tombstones", n.number, s.Down+s.Left)
			w.check("L16", w.timers(n) <= quiet+2, "%d has %d timer events outstanding, and had %d at first", n.number, w.timers(n), quiet)
		}
	},
}
