package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Plan describes a run completely: the cluster, its configuration, and the faults with
// their times. It is plain data, so it can be saved as JSON and made smaller. Each fault
// has its own random numbers, which follow from the seed and the fault's name. Removing
// one fault does not change the others.
type Plan struct {
	Seed    uint64
	Profile string // name of the network, see Profiles
	Wire    Wire   `json:",omitempty"`
	Config  swim.Config
	Nodes   int
	// Form is how long the cluster has to form before the faults begin. For is how long
	// the faults last.
	Form, For time.Duration
	Faults    []Fault
	// Late, if not nil, has the nodes whose timer events are always late.
	Late *LateDrivers `json:",omitempty"`
	// Ported makes the owners behave like programs that were ported from foca. They join by Announce alone, every other
	// restart ties with the previous identity, payloads have equal keys, and a saved state is doubted. [WireSealed] ignores it.
	Ported bool `json:",omitempty"`
	// Healed are the nodes that are healed after the faults. They must agree with each
	// other in the end. The other nodes are cut off. If nil, the run ends with the
	// faults.
	Healed Set `json:",omitzero"`
	// Restart starts those healed nodes again that have crashed or left.
	Restart bool `json:",omitempty"`

	removedRules []string // that its file asks for
}

// A Result is the outcome of a run.
type Result struct {
	Plan       Plan
	Violations []Violation
	// Invalid says why the run tested nothing, or what in its plan cannot run. It is
	// empty for a valid run.
	Invalid string
	Hash    uint64
	// NodeHours is the total running time of all processes.
	NodeHours float64
	Coverage  map[string]int // how often each coverage point was reached
	Report    Report
	// Promises lists the promises of liveness and accuracy: their time limits, and the
	// reasons why some did not apply to this run.
	Promises []Promise
}

// Run runs the plan. Trace, if not nil, is called for every event.
func (p Plan) Run(trace func(Event)) Result { return p.Begin(trace).Run() }

// askEvery is how many events pass between two calls of World.keepGoing.
const askEvery = 256

// RunWhile is [Plan.Run] for callers that may stop it early. It calls a function every
// few hundred events, and stops when that returns false. It reports whether the run was
// complete. The result of an incomplete run contains only the violations.
func (p Plan) RunWhile(trace func(Event), on func(*World) bool) (r Result, whole bool) {
	run := p.Begin(trace)
	run.World.keepGoing = on
	r = run.Run()
	if run.World.halted {
		return Result{Plan: run.plan, Violations: r.Violations}, false
	}
	return r, true
}

// Run runs the plan. It ends early if the world halts.
func (r *PlanRun) Run() Result {
	r.form()
	r.fail()
	if r.plan.Healed != nil {
		r.settle()
	}
	return r.result()
}

// A PlanRun is a plan that is being run.
type PlanRun struct {
	World       *World
	plan        Plan
	promises    promises
	skipWaiting [3]bool // steps of a key rotation that do not wait for all nodes; for tests
	activeFaults
}

// Begin creates the world of a plan and starts its nodes. Call Run on the result.
func (p Plan) Begin(trace func(Event)) *PlanRun {
	profile := p.profile().watched()
	w := New(p.Seed, profile)
	w.Trace = trace
	w.ported = p.Ported && p.Wire != WireSealed
	r := &PlanRun{World: w, plan: p, promises: promise(p, profile)}
	w.reporter.promises = &r.promises
	r.grow(p.Nodes)
	return r
}

// profile returns the network of the plan with its configuration.
func (p Plan) profile() Profile {
	profile := LAN
	for _, known := range Profiles() {
		if known.Name == p.Profile {
			profile = known
		}
	}
	if p.Config != (swim.Config{}) {
		profile.Config = p.Config
	}
	profile.Wire = p.Wire
	return profile
}

// unsupported names what this version cannot run of a plan. It is empty if all can run.
func (p Plan) unsupported() string {
	var all []string
	for _, rule := range p.removedRules {
		all = append(all, fmt.Sprintf("rule %q", rule))
	}
	for _, f := range p.Faults {
		if _, known := faultEffects[f.Kind]; !known {
			all = append(all, fmt.Sprintf("fault %q", f.Kind))
		}
	}
	if all == nil {
		return ""
	}
	slices.Sort(all)
	return "this version cannot run " + strings.Join(slices.Compact(all), ", ")
}

// result returns the outcome so far.
func (r *PlanRun) result() Result {
	w := r.World
	report := w.Report()
	coverage := w.oracle.reached()
	return Result{
		Plan:       r.plan,
		Violations: w.Violations,
		Hash:       w.hash,
		NodeHours:  report.MemberSeconds / 3600,
		Invalid:    cmp.Or(r.plan.unsupported(), w.oracle.invalid(len(r.plan.Faults))),
		Coverage:   coverage,
		Report:     report,
		Promises:   r.promises.list(),
	}
}
