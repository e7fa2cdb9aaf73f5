package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A deployment restarts a quarter of all processes per minute. Each one is back before
// the others detect the crash. The members must not report a failure, because that would
// move load for nothing.
var rollingRestart = script{
	name:    "rolling-restart",
	text:    "Processes restart one after the other, 25 % in a minute and then 1 %, each within half a second. No member is declared down (L2), and each observer is notified once of each restart (S25).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		const nodes = 40
		w.form(nodes)
		heard := w.countNotifications(nil, nil)
		for _, n := range w.nodes { // ten per minute
			n.Crash()
			w.After(time.Second/2, func() { n.Start(Boot{}) })
			w.Run(6 * time.Second)
		}
		w.mustAgree("L3", time.Minute)
		w.Node(7).Crash() // one in two and a half minutes
		w.After(time.Second/2, func() { w.Node(7).Start(Boot{}) })
		w.Run(150 * time.Second)
		w.mustAgree("L3", time.Minute)
		const lives = (nodes + 1) * (nodes - 1) // each restart, as seen by each observer
		w.check("L2", heard.downs == 0, "%d downs, the last: %s", heard.downs, heard.last)
		// A restarted member is told "up" about all others. The others are told of its
		// new identity.
		w.check("S25", heard.ups == lives+heard.downs, "%d ups, not %d", heard.ups, lives+heard.downs)
		w.check("S25", heard.renames <= lives, "%d new identities reported, at most %d exist", heard.renames, lives)
	},
}

// A third of the cluster restarts at once, and then all of it. The saved records hold
// members down that are back, and some clocks have been reset. Old verdicts meet new
// identities everywhere.
var massRestart = script{
	name:    "mass-restart",
	text:    "A third of the nodes restarts at once, and then all. They restore outdated records, and some have a clock that was reset. All find each other again (L3, L6).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		w.form(30)
		dead := nodeRange(20, 30)
		w.each(dead, (*Node).Crash)
		w.Run(time.Minute)
		disk := make([][]swim.Update[ID], len(w.nodes))
		for i, n := range w.nodes {
			own := func(u swim.Update[ID]) bool { return u.ID.Node == n.number }
			disk[i] = slices.DeleteFunc(n.Records(), own) // ten members are down in it
		}
		w.each(dead, func(n *Node) { n.Start(Boot{}) })
		w.mustAgree("L6", 3*time.Minute)

		w.each(nodeRange(5, 15), func(n *Node) { n.Start(Boot{Known: disk[n.number]}) })
		w.mustAgree("L6", 3*time.Minute)

		w.each(nil, (*Node).Crash)
		w.Run(2 * time.Second)
		w.each(nil, func(n *Node) {
			b := Boot{Known: disk[n.number]}
			if n.number%5 == 0 {
				b.Life = 1 // its clock was reset
			}
			n.Start(b)
		})
		w.mustAgree("L3", 5*time.Minute)
	},
}

// A machine moves to another cluster and keeps its address. Its old cluster still
// contacts the address. Clusters have merged that way.
var addressReuse = script{
	name:    "address-reuse",
	text:    "An address moves to another cluster while its old cluster still contacts it. The other cluster also has wrong seeds. The clusters never merge, and the address can return (S23, L6).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		w.form(8)
		foreign := w.countNotifications(Nodes(0, 1, 2, 3, 4, 6, 7), nodeRange(8, 12))
		for range 4 {
			n := w.Add()
			n.Cluster, n.Seeds = 1, Nodes(0, 1, 8) // with two seeds of the other cluster
			n.Start(Boot{})
		}
		w.mustAgree("L5", time.Minute)

		moved := w.Node(5)
		moved.Crash()
		w.Run(30 * time.Second)
		moved.Cluster, moved.Seeds = 1, Nodes(8)
		back := w.countNotifications(w.others(Nodes(5, 8, 9, 10, 11)), Nodes(5))
		moved.Start(Boot{})
		w.Run(10 * time.Minute) // long enough for its old cluster to contact it
		w.mustAgree("S23", time.Minute)
		w.check("S23", foreign.ups == 0, "%d members of the other cluster were added", foreign.ups)
		w.check("S23", back.ups == 0, "%d nodes took the new process for the old one", back.ups)

		moved.Cluster, moved.Seeds = 0, Nodes(0)
		moved.Start(Boot{})
		w.mustAgree("L6", 3*time.Minute)
		w.check("S23", foreign.ups == 0, "%d members of the other cluster were added", foreign.ups)
	},
}

// Two clusters without a name share a range of addresses, as pods do. When a process
// crashes, the other cluster gets its address, at once or later.
var unnamedClusters = script{
	name:    "unnamed-clusters",
	text:    "Two clusters without a name reuse each other's addresses, at once and later, and the network is partitioned. They never learn of each other (S32), and each is complete in the end (L7).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		w.form(8)
		for range 4 {
			n := w.Add()
			n.Cluster, n.Seeds = -1, Nodes(8)
			n.Start(Boot{})
		}
		w.mustAgree("L5", time.Minute)
		for i, rest := range []time.Duration{0, 2 * time.Second, time.Minute} {
			theirs, ours := w.Node(uint32(5+i)), w.Node(uint32(9+i))
			w.each(Nodes(theirs.number, ours.number), (*Node).Crash)
			w.Run(rest)
			theirs.Cluster, theirs.Seeds = -1, Nodes(8)
			ours.Cluster, ours.Seeds = 0, Nodes(0, 1, 2)
			w.each(Nodes(theirs.number, ours.number), func(n *Node) { n.Start(Boot{}) })
			w.Run(5 * time.Minute) // long enough for the old members to contact the address
			w.mustAgree("S32", time.Minute)
		}
		cut := w.Partition(Nodes(0, 1, 8, 5), Nodes(2, 3, 4, 6, 7, 9, 10, 11))
		w.Run(4 * time.Minute)
		w.each(Nodes(1, 6, 10), func(n *Node) { n.Start(Boot{}) })
		w.Run(time.Minute)
		cut.End()
		w.mustAgree("L7", 5*time.Minute)
	},
}
