package sim

import (
	"encoding/json"
	"maps"
	"slices"
)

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
		Core   Set // Release 0.1 had this name for Healed.
	}
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	if saved.Core != nil {
		p.Healed = saved.Core
	}
	p.Faults = withPresentKinds(p.Faults)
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

// withPresentKinds replaces the kinds of faults that only saved plans have.
func withPresentKinds(faults []Fault) []Fault {
	var added []Fault
	for i := range faults {
		f := &faults[i]
		switch f.Kind {
		case "twin":
			f.Kind = FaultDuplicate
		case "downgrade": // Its nodes restart when it begins, and again when it ends.
			f.Kind = FaultRestart
			if f.For > 0 {
				added = append(added, Fault{Name: f.Name + " end", Kind: FaultRestart, At: f.At + f.For, Nodes: f.Nodes})
			}
			f.For = 0
		}
	}
	return append(faults, added...)
}
