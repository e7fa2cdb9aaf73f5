package sim

import (
	"encoding/json"
	"maps"
	"slices"
)

// Rehearsal is the earlier name of [PlanRun].
//
// Deprecated: Use [PlanRun].
type Rehearsal = PlanRun

// MarkInfo is the earlier name of [CoveragePoint].
//
// Deprecated: Use [CoveragePoint].
type MarkInfo = CoveragePoint

// Marks is the earlier name of [CoveragePoints].
//
// Deprecated: Use [CoveragePoints].
func Marks() []MarkInfo { return CoveragePoints() }

// FaultTwin is the earlier name of [FaultDuplicate].
//
// Deprecated: Use [FaultDuplicate].
const FaultTwin = FaultDuplicate

// Meddle is the earlier name of [Node.Modify].
//
// Deprecated: Use [Node.Modify].
func (n *Node) Meddle(with func(c *Core)) { n.Modify(with) }

// upgraded returns the plan with today's names for those of release 0.1.
func (p Plan) upgraded() Plan {
	if p.Core != nil {
		p.Healed = p.Core
		p.Core = nil
	}
	p.Faults = slices.Clone(p.Faults)
	for i := range p.Faults {
		if p.Faults[i].Kind == "twin" {
			p.Faults[i].Kind = FaultDuplicate
		}
	}
	return p
}

// savedRules are the switches of the protocol in a plan or a fault of release 0.1.
type savedRules struct {
	Config struct{ Rules map[string]bool }
}

// focaRules still apply with [WireFoca], whose codec asks for them.
var focaRules = []string{"FinalDown", "SilentDigest", "SilentRelay", "SoleVerdict"}

// UnmarshalJSON reads a plan of any release. If it asks for rules or faults that this version does
// not have, [Result.Invalid] names them.
func (p *Plan) UnmarshalJSON(text []byte) error {
	type fields Plan
	if err := json.Unmarshal(text, (*fields)(p)); err != nil {
		return err
	}
	var saved struct {
		savedRules
		Faults []savedRules
	}
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	*p = p.upgraded()
	p.removedRules = nil
	for _, s := range append(saved.Faults, saved.savedRules) {
		for _, rule := range slices.Sorted(maps.Keys(s.Config.Rules)) {
			if s.Config.Rules[rule] && !(p.Wire == WireFoca && slices.Contains(focaRules, rule)) {
				p.removedRules = append(p.removedRules, rule)
			}
		}
	}
	return nil
}
