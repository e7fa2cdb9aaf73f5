package sim

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Scenario is a fixed sequence of faults and checks. Only details such as the latencies
// depend on the seed.
type Scenario struct {
	Name string // lower-case words with hyphens
	Text string // what happens and what must hold, as a sentence
	Run  func(seed uint64, trace func(Event)) Result
}

// Scenarios returns all scenarios. Many are public outages of similar systems.
func Scenarios() []Scenario {
	var all []Scenario
	for _, s := range scripts() {
		all = append(all, Scenario{s.name, s.text, s.run})
	}
	return all
}

// scripts returns the scripts of all scenarios, sorted by name.
func scripts() []script {
	return []script{
		addressReuse, bitflip, deadTalk, fewConnections, isolatedObserver, longPartition, massRestart, mixedFleet, nonTransitive,
		oldCluster, partialCuts, poisonRecord, rollingRestart, scaleCliff, syncStorm, tombstones, unnamedClusters, zoneOutage,
	}
}

// A script is a scenario with its profile and its steps.
type script struct {
	name, text string
	profile    Profile
	steps      func(w *scenarioWorld)
	// size multiplies the large numbers of a scenario. If zero, 1.
	size int
	// sabotage, if set, runs before the steps. A test uses it to show that the scenario
	// can fail.
	sabotage func(w *scenarioWorld)
}

// run runs the scenario.
func (s script) run(seed uint64, trace func(Event)) Result {
	w := &scenarioWorld{World: New(seed, s.profile), size: max(s.size, 1)}
	w.Trace = trace
	if s.sabotage != nil {
		s.sabotage(w)
	}
	s.steps(w)
	coverage := w.oracle.reached()
	return Result{
		Plan:       Plan{Seed: seed, Profile: s.profile.Name, Wire: s.profile.Wire, Config: s.profile.Config, Nodes: len(w.nodes), For: w.now.Sub(0)},
		Violations: w.Violations,
		Hash:       w.hash,
		NodeHours:  w.Report().MemberSeconds / 3600,
		Coverage:   coverage,
		Report:     w.Report(),
		Invalid:    w.invalid,
	}
}

// A scenarioWorld is the world of a scenario, with methods to check it.
type scenarioWorld struct {
	*World
	size    int
	invalid string // why the scenario tested nothing; empty if it did
}

// form adds nodes and waits until they form a cluster.
func (w *scenarioWorld) form(count int) {
	w.Grow(count)
	w.mustAgree("L5", time.Minute)
}

// each calls a function for some nodes.
func (w *scenarioWorld) each(nodes Set, do func(n *Node)) {
	for _, n := range w.nodes {
		if nodes.Has(n.number) {
			do(n)
		}
	}
}

// nodeRange returns the nodes with numbers from the first to before the second.
func nodeRange(from, to int) Set {
	nodes := Set{}
	for i := from; i < to; i++ {
		nodes = append(nodes, uint32(i))
	}
	return nodes
}

// check records a violation if a condition does not hold.
func (w *scenarioWorld) check(invariant string, so bool, format string, args ...any) {
	if !so {
		w.oracle.broken(invariant, w.nodes[0], 0, format, args...)
	}
}

// require marks the run as invalid if a condition does not hold. The checks then mean
// nothing, because the fault did not have its effect.
func (w *scenarioWorld) require(so bool, what string) {
	if !so && w.invalid == "" {
		w.invalid = "the scenario had no effect: " + what
	}
}

// mustAgree runs the world until all members of each cluster agree. It records a
// violation if that takes longer than the limit. Members agree when each holds exactly
// the others active, and has no updates to send.
func (w *scenarioWorld) mustAgree(invariant string, within time.Duration) {
	began := w.now
	var dispute string
	for {
		dispute = w.disagreement()
		if passed := w.now.Sub(began); dispute == "" || passed >= within || w.halted {
			break
		}
		w.Run(max(100*time.Millisecond, within/1000))
	}
	w.check(invariant, dispute == "", "no agreement after %v: %s", w.now.Sub(began), dispute)
}

// disagreement describes why the members do not agree. It is empty if they do.
func (w *scenarioWorld) disagreement() string {
	for _, n := range w.nodes {
		if !n.takesPart() {
			continue
		}
		others := 0
		for _, m := range w.nodes {
			if m == n || !m.takesPart() || m.Cluster != n.Cluster {
				continue
			}
			others++
			self := m.core.Self()
			got, known := n.core.Member(m.number)
			if !known || got.ID != self.ID || got.State != swim.Alive || got.Metadata != self.Metadata {
				return fmt.Sprintf("%d holds [%v] of [%v]", n.number, got, self)
			}
		}
		if s := n.core.Stats(); s.Alive != others || s.Suspect > 0 || s.Unconfirmed > 0 || s.Backlog > 0 {
			return fmt.Sprintf("%d holds %d alive, %d suspect, %d unconfirmed down, of %d, and has %d updates to send", n.number, s.Alive, s.Suspect, s.Unconfirmed, others, s.Backlog)
		}
	}
	return ""
}

// A notificationCount counts notifications to owners.
type notificationCount struct {
	ups, renames int
	// downs counts all members declared down, shared only those with a confirmation.
	downs, shared int
	last          string // the latest down, as text
}

// countNotifications counts the notifications to some nodes about some others from now
// on.
func (w *scenarioWorld) countNotifications(at, about Set) *notificationCount {
	t := &notificationCount{}
	w.each(at, func(n *Node) {
		before := n.OnNotify
		n.OnNotify = func(note swim.Notification[ID]) {
			if before != nil {
				before(note)
			}
			if about.Has(note.Member.ID.Node) {
				t.add(n, &note)
			}
		}
	})
	return t
}

func (t *notificationCount) add(n *Node, note *swim.Notification[ID]) {
	switch note.Kind {
	case swim.NotifyUp:
		t.ups++
	case swim.NotifyRename:
		t.renames++
	case swim.NotifyDown:
		if note.Member.State == swim.Left {
			return
		}
		t.downs++
		if note.Cause.Confirmed > 0 {
			t.shared++
		}
		t.last = fmt.Sprintf("%d was told %v", n.number, note)
	}
}

// renewals returns how often members took a new identity by themselves.
func (w *scenarioWorld) renewals() int { return w.Report().Renewals }

// traffic runs the world for some time, and returns the packets and bytes that a member
// sends per second.
func (w *scenarioWorld) traffic(over time.Duration) (packets, bytes float64) {
	members := 0
	for _, n := range w.nodes {
		if n.takesPart() {
			members++
		}
	}
	before := w.Traffic()
	w.Run(over)
	after := w.Traffic()
	per := float64(max(members, 1)) * over.Seconds()
	return float64(after.Packets-before.Packets) / per, float64(after.Bytes-before.Bytes) / per
}

// with returns the profile with a changed configuration.
func (p Profile) with(change func(*swim.Config)) Profile {
	change(&p.Config)
	return p
}
