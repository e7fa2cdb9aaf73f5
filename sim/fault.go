package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Fault is something that happens to the cluster: a failure, or an action of an owner
// such as leaving. It happens once, or lasts for some time.
//
// Faults can overlap. The end of a fault undoes only what that fault did. A fault does
// nothing to nodes that do not exist or have never run.
type Fault struct {
	Name  string // unique in the plan; the random numbers of the fault follow from it
	Kind  FaultKind
	At    time.Duration // since the end of Form
	For   time.Duration `json:",omitempty"` // zero for a fault that happens once or never ends, see the kinds
	Nodes Set           `json:",omitzero"`  // the nodes concerned; for links the senders; nil is all
	To    Set           `json:",omitzero"`  // for links the receivers; else see the kinds
	// Groups are the groups of FaultPartition.
	Groups []Set `json:",omitempty"`
	Link   *Link `json:",omitempty"` // for FaultLink
	// Every repeats the fault with this period until For is over. Each time it lasts for
	// Each, or if that is zero for half of Every.
	Every time.Duration `json:",omitempty"`
	Each  time.Duration `json:",omitempty"`
	// InTurn makes each repetition hit one node, one after the other.
	InTurn bool `json:",omitempty"`
	// Amount depends on the kind.
	Amount int64 `json:",omitempty"`
	// Config is the configuration of FaultConfigure.
	Config *swim.Config `json:",omitempty"`
}

// String returns the fault as one line.
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %s", f.At, f.Kind)
	switch {
	case f.Groups != nil:
		fmt.Fprintf(&b, " %v", f.Groups)
	case f.Nodes == nil:
		b.WriteString(" all")
	default:
		fmt.Fprintf(&b, " %v", f.Nodes)
	}
	if f.To != nil {
		fmt.Fprintf(&b, " to %v", f.To)
	}
	if f.Amount != 0 {
		fmt.Fprintf(&b, " by %d", f.Amount)
	}
	if f.Every > 0 {
		fmt.Fprintf(&b, " every %v", f.Every)
	}
	if f.InTurn {
		b.WriteString(" in turn")
	}
	if f.For > 0 {
		fmt.Fprintf(&b, " for %v", f.For)
	}
	return b.String()
}

// A FaultKind is a kind of fault.
type FaultKind string

// The kinds. Amount is a time in nanoseconds, unless a comment says otherwise.
const (
	FaultLink      FaultKind = "link"      // Link applies from Nodes to To
	FaultPartition FaultKind = "partition" // no packets between Groups; nodes in no group keep all paths
	FaultRing      FaultKind = "ring"      // each of Nodes reaches only the next Amount neighbours on both sides

	FaultCrash        FaultKind = "crash"         // processes end, and start again after For; never if For is zero
	FaultRestart      FaultKind = "restart"       // as crash, but starts again at once if For is zero
	FaultRestartKnown FaultKind = "restart-known" // as restart, with the records from before; Amount percent of them are lost
	FaultSave         FaultKind = "save"          // Nodes save their records
	FaultRestartStale FaultKind = "restart-stale" // as restart-known, with the records of the last save
	FaultRestartOlder FaultKind = "restart-older" // as restart, with a wall clock that is Amount lives behind, or ahead if negative
	FaultReuse        FaultKind = "reuse"         // processes of cluster Amount run at the addresses, and the old ones return after For; below 0, each runs in a cluster of its own without a name

	FaultPause     FaultKind = "pause"      // processes stop, their clocks do not
	FaultFreeze    FaultKind = "freeze"     // processes and clocks stop
	FaultBlock     FaultKind = "block"      // processes block whenever they send or receive; their timers go on
	FaultKernel    FaultKind = "kernel"     // Amount is the Kernel of the machines
	FaultDials     FaultKind = "dials"      // Amount percent of the connections have a wrong result
	FaultSlow      FaultKind = "slow"       // each input takes Amount longer
	FaultLag       FaultKind = "lag"        // timer events come up to Amount late
	FaultEarly     FaultKind = "early"      // some timer events come Amount early
	FaultGrain     FaultKind = "grain"      // timer events come only at multiples of Amount, in any order
	FaultClockRate FaultKind = "clock-rate" // clocks are Amount parts per million fast
	FaultClockStep FaultKind = "clock-step" // clocks jump by Amount

	FaultReset    FaultKind = "reset"     // a middlebox resets the held streams of Nodes
	FaultReject   FaultKind = "reject"    // a firewall rejects all that is sent to Nodes: by ICMP, or connections by a reset if Amount is 1
	FaultLostICMP FaultKind = "lost-icmp" // the ICMP messages of Nodes are lost

	FaultJoin      FaultKind = "join"      // new nodes start at random times within For, with the seeds To
	FaultLeave     FaultKind = "leave"     // Nodes leave, end Amount later unless that is zero, and start again after For
	FaultRejoin    FaultKind = "rejoin"    // Nodes leave, and after For the same processes join with new identities
	FaultConfigure FaultKind = "configure" // Nodes use Config until For is over
	FaultMetadata  FaultKind = "metadata"  // Nodes raise the version of their metadata
	FaultBroadcast FaultKind = "broadcast" // Nodes broadcast a payload of Amount bytes
	FaultWrite     FaultKind = "write"     // Nodes write Amount entries of the shared map
	FaultMisuse    FaultKind = "misuse"    // the owners of Nodes call random inputs

	FaultFixedIdentity FaultKind = "fixed-identity" // Nodes take an identity that cannot renew, and reuse it Amount after they are down for good; they renew after For

	FaultGarbage FaultKind = "garbage" // Nodes receive Amount random packets, many of them valid
	FaultLies    FaultKind = "lies"    // Nodes send Amount false packets each time
	FaultNoise   FaultKind = "noise"   // Nodes receive Amount malformed packets each time

	FaultRotate    FaultKind = "rotate"            // the key of a sealed cluster is replaced; each step takes a third of For, and the old key is accepted for Amount after its last use
	FaultDuplicate FaultKind = "duplicate-address" // a second process uses the address of each of Nodes
	FaultAge       FaultKind = "age"               // the counters of Nodes are near their maximum
)

// A nodeFault is a fault at one node.
type nodeFault struct {
	f     *Fault
	n     *Node
	rng   *rng
	lasts time.Duration // zero if only healing ends it
}

// A faultEffect implements a kind of fault. One of the functions is set.
type faultEffect struct {
	// node starts the fault at one node. It returns a function that undoes it, or nil.
	node func(p nodeFault, r *PlanRun) (end func())
	// paths impairs the paths between nodes.
	paths func(w *World, f *Fault) []*Impairment
	// owners starts something that takes several steps at all nodes.
	owners func(r *PlanRun, f *Fault, rng *rng, lasts time.Duration)
	// newNodes creates the nodes if they do not exist.
	newNodes bool
	// dishonest says why the members can no longer trust each other. It is empty for most
	// kinds.
	dishonest string
}

var faultEffects = map[FaultKind]faultEffect{
	FaultLink:      {paths: (*World).impairBy},
	FaultPartition: {paths: (*World).partitionBy},
	FaultRing:      {paths: (*World).ringBy},

	FaultCrash:        {node: nodeFault.crash},
	FaultRestart:      {node: nodeFault.restart},
	FaultRestartKnown: {node: nodeFault.restartKnown},
	FaultSave:         {node: nodeFault.save},
	FaultRestartStale: {node: nodeFault.restartStale},
	FaultRestartOlder: {node: nodeFault.restartOlder},
	FaultReuse:        {node: nodeFault.reuse},

	FaultPause:     {node: nodeFault.pause},
	FaultFreeze:    {node: nodeFault.freeze},
	FaultBlock:     {node: nodeFault.block},
	FaultKernel:    {node: nodeFault.kernel},
	FaultDials:     {node: nodeFault.dials},
	FaultSlow:      {node: nodeFault.slow},
	FaultLag:       {node: nodeFault.lag},
	FaultEarly:     {node: nodeFault.early},
	FaultGrain:     {node: nodeFault.grain},
	FaultClockRate: {node: nodeFault.clockRate},
	FaultClockStep: {node: nodeFault.clockStep},

	FaultReset:    {node: nodeFault.reset},
	FaultReject:   {node: nodeFault.reject},
	FaultLostICMP: {node: nodeFault.loseICMP},

	FaultJoin:      {node: nodeFault.join, newNodes: true},
	FaultLeave:     {node: nodeFault.leave},
	FaultRejoin:    {node: nodeFault.rejoin},
	FaultConfigure: {node: nodeFault.configure},
	FaultMetadata:  {node: nodeFault.metadata},
	FaultBroadcast: {node: nodeFault.broadcast},
	FaultWrite:     {node: nodeFault.write},
	FaultMisuse:    {node: nodeFault.misuse},

	FaultFixedIdentity: {node: nodeFault.fixIdentity},

	FaultGarbage: {node: nodeFault.garbage, dishonest: "garbage"},
	FaultLies:    {node: nodeFault.lies, dishonest: "lies"},
	FaultNoise:   {node: nodeFault.noise},

	FaultRotate:    {owners: (*PlanRun).rotate},
	FaultDuplicate: {node: nodeFault.duplicateAddress},
	FaultAge:       {node: nodeFault.age},
}

// FaultKinds returns all kinds, sorted by name.
func FaultKinds() []FaultKind { return slices.Sorted(maps.Keys(faultEffects)) }

// An activeFault is one occurrence of a fault.
type activeFault struct {
	fault Fault
	ends  []undo
	paths []*Impairment
}

// An undo ends a fault at one node.
type undo struct {
	node *Node
	do   func()
}

// activeFaults are the faults that have begun and not ended.
type activeFaults struct {
	active   []*activeFault
	states   []faultState
	healed   bool
	rotation *rotation // the key rotation in progress, if any
}

// begin begins a fault.
func (r *PlanRun) begin(f Fault) {
	if f.Every > 0 {
		r.repeat(&f, 0)
		return
	}
	r.start(&f, 0, f.For)
}

// repeat begins a repeated fault again, until its time is over.
func (r *PlanRun) repeat(f *Fault, round int) {
	left := f.For - time.Duration(round)*f.Every
	if left <= 0 || r.healed {
		return
	}
	each := cmp.Or(f.Each, f.Every/2)
	r.start(f, round, max(1, min(each, left)))
	r.World.After(f.Every, func() { r.repeat(f, round+1) })
}

// start begins one occurrence of a fault. Nothing begins after healing.
func (r *PlanRun) start(f *Fault, round int, lasts time.Duration) {
	k, known := faultEffects[f.Kind]
	if !known || r.healed {
		return
	}
	w := r.World
	w.emitFault("begins: ", f)
	if k.dishonest != "" {
		w.oracle.distrust(k.dishonest)
	}
	s := &activeFault{fault: *f}
	if k.paths != nil {
		s.paths = k.paths(w, f)
	}
	if k.owners != nil {
		k.owners(r, f, newRNG(w.seed, "fault "+f.Name, uint64(round)), lasts)
	}
	if k.node != nil {
		if k.newNodes {
			r.ensureNodes(f.Nodes)
		}
		for _, n := range r.targets(f, round, k.newNodes) {
			p := nodeFault{f: f, n: n, rng: newRNG(w.seed, "fault "+f.Name, uint64(n.number), uint64(round)), lasts: lasts}
			if end := k.node(p, r); end != nil {
				s.ends = append(s.ends, undo{n, end})
			}
		}
	}
	if s.paths == nil && s.ends == nil {
		return
	}
	r.active = append(r.active, s)
	if lasts > 0 {
		w.After(lasts, func() {
			if !r.healed {
				r.end(s)
			}
		})
	}
}

// targets returns the nodes that an occurrence of a fault hits.
func (r *PlanRun) targets(f *Fault, round int, newNodes bool) []*Node {
	var nodes []*Node
	for _, n := range r.World.nodes {
		if f.Nodes.Has(n.number) && (newNodes || n.core != nil) {
			nodes = append(nodes, n)
		}
	}
	if f.InTurn && len(nodes) > 0 {
		nodes = nodes[round%len(nodes):][:1]
	}
	return nodes
}

// end ends an occurrence of a fault.
func (r *PlanRun) end(s *activeFault) {
	at := slices.Index(r.active, s)
	if at < 0 {
		return
	}
	r.active = slices.Delete(r.active, at, at+1)
	r.World.emitFault("ends: ", &s.fault)
	for _, i := range s.paths {
		i.End()
	}
	for _, e := range s.ends {
		e.do()
	}
}

// heal ends all faults at some nodes and on the paths between them. Nil means
// all nodes. Other faults stay as they are: from now on no fault begins or ends.
func (r *PlanRun) heal(healed Set) {
	r.healed = true
	for len(r.active) > 0 && healed == nil {
		r.end(r.active[0])
	}
	for _, s := range r.active {
		for _, i := range s.paths {
			i.spare(healed)
		}
		for _, e := range s.ends {
			if healed.Has(e.node.number) {
				e.do()
			}
		}
		s.ends = slices.DeleteFunc(s.ends, func(e undo) bool { return healed.Has(e.node.number) })
	}
}

// emitFault traces the begin or end of a fault.
func (w *World) emitFault(what string, f *Fault) {
	if w.Trace != nil {
		w.emit(Event{Kind: EventFault, By: f.Name, Text: what + f.String()})
	}
}

// grow adds nodes with a payload handler, and starts them.
func (r *PlanRun) grow(count int) {
	for range count {
		r.add().Start(Boot{})
	}
}

func (r *PlanRun) add() *Node {
	n := r.World.Add()
	r.plan.Late.install(n)
	if r.World.ported {
		n.lives = tiedLives - 1
		n.Seeds = r.plan.portedSeeds()
	}
	if n.number%8 != 7 { // one in eight owners has no handler
		n.Handler = func() swim.BroadcastHandler[ID] { return newOwner(n) }
	}
	return n
}

// maxNodes limits the nodes that a plan can ask for.
const maxNodes = 1 << 16

// ensureNodes creates nodes up to the highest of these numbers. It ignores numbers from
// maxNodes on.
func (r *PlanRun) ensureNodes(nodes Set) {
	for _, number := range nodes {
		for number < maxNodes && uint32(len(r.World.nodes)) <= number {
			r.add()
		}
	}
}
