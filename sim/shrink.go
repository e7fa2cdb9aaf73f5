package sim

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Shrink finds a smaller plan that breaks the same invariant. It removes faults and
// nodes, shortens times, and makes faults and the configuration simpler. It returns the
// smallest plan found, with its result up to the violation. If the plan does not break
// the invariant, Shrink returns it unchanged.
//
// Before each run Shrink calls more with the number of runs so far, and stops if it
// returns false. If more is nil, Shrink runs until nothing can be removed. The result
// depends only on the plan, unless more stops it.
func Shrink(p Plan, invariant string, more func(tries int) bool) (Plan, Result) {
	steps := uint64(0) // no limit in the first run
	s := &shrinker{more: more, run: func(p Plan) Result {
		r := p.Begin(nil)
		r.World.keepGoing = func(w *World) bool { return steps == 0 || w.step < steps }
		r.World.Halt = func(v Violation) bool { return v.Invariant == invariant }
		result := r.Run()
		if steps == 0 {
			// A changed plan can loop at one instant. The limit ends it.
			steps = 2*r.World.step + 1_000_000
		}
		return result
	}}
	return s.shrink(p, invariant)
}

// A shrinker searches for a smaller plan.
type shrinker struct {
	run       func(Plan) Result
	more      func(tries int) bool
	invariant string
	best      Plan
	result    Result       // of the best plan
	at        swim.Instant // when the best plan broke the invariant
	tries     int
	tried     map[uint64]bool // hashes of the plans that were tried
	done      bool            // more has returned false
}

func (s *shrinker) shrink(p Plan, invariant string) (Plan, Result) {
	s.invariant, s.tried = invariant, map[uint64]bool{}
	s.best, s.result = p, s.run(p)
	at, broken := s.broken(s.result)
	if !broken {
		return s.best, s.result
	}
	s.at = at
	for before := -1; before != s.tries && !s.done; {
		// No plan is tried twice. So the search ends after a round without a new plan.
		before = s.tries
		s.horizon()
		s.faults()
		s.nodes()
		s.sets()
		s.horizon()
		s.times()
		s.simplify()
	}
	return s.best, s.result
}

// broken reports whether a run broke the invariant, and when.
func (s *shrinker) broken(r Result) (at swim.Instant, broken bool) {
	i := slices.IndexFunc(r.Violations, func(v Violation) bool { return v.Invariant == s.invariant })
	if i < 0 {
		return 0, false
	}
	return r.Violations[i].At, true
}

// try runs a plan. If the plan breaks the invariant too, it replaces the best one.
func (s *shrinker) try(p Plan) bool {
	if s.done || !s.sound(p) {
		return false
	}
	text, err := json.Marshal(p)
	key := digest(text)
	if err != nil || s.tried[key] {
		return false
	}
	if s.more != nil && !s.more(s.tries) {
		s.done = true
		return false
	}
	s.tries++
	s.tried[key] = true
	result, ok := s.attempt(p)
	if !ok || result.Invalid != s.result.Invalid {
		return false
	}
	at, broken := s.broken(result)
	if broken {
		s.best, s.result, s.at = p, result, at
	}
	return broken
}

// attempt runs a plan. It returns false if the plan panics, because no fault can be run
// as described.
func (s *shrinker) attempt(p Plan) (result Result, ok bool) {
	defer func() { _ = recover() }()
	return s.run(p), true
}

// sound reports whether the promises apply to a plan. For example, the healed
// nodes must keep a seed.
func (s *shrinker) sound(p Plan) bool {
	seed := func(n uint32) bool { return n < 3 }
	switch {
	case p.Nodes < 1, p.Config != swim.Config{} && p.Config.Validate() != nil:
		return false
	case p.Healed == nil:
		return true // without a second phase
	}
	return len(p.Healed) > 0 && (slices.ContainsFunc(p.Healed, seed) || !slices.ContainsFunc(s.best.Healed, seed))
}

// horizon ends the plan soon after the violation.
func (s *shrinker) horizon() {
	if left := s.at.Sub(0) - s.best.Form; left < s.best.For {
		p := s.best.clone()
		p.For = max(0, (left + time.Second - 1).Truncate(time.Second))
		s.try(p.endFaults())
	}
}

// endFaults removes the faults that would begin after the end.
func (p Plan) endFaults() Plan {
	p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.At > p.For })
	return p
}

// faults removes faults. It tries halves, then quarters, and so on: each part alone, and
// everything but the part. This is the ddmin algorithm of Zeller and Hildebrandt,
// "Simplifying and isolating failure-inducing input".
func (s *shrinker) faults() {
	with := func(faults []Fault) bool {
		p := s.best.clone()
		p.Faults = faults
		return s.try(p.clone())
	}
	if len(s.best.Faults) > 0 && with(nil) {
		return
	}
	for parts := 2; len(s.best.Faults) > 1 && !s.done; {
		all, smaller := s.best.Faults, false
		parts = min(parts, len(all))
		for i := 0; i < parts && !smaller; i++ {
			from, to := i*len(all)/parts, (i+1)*len(all)/parts
			if with(all[from:to]) {
				parts, smaller = 2, true
			} else if parts > 2 && with(slices.Concat(all[:from], all[to:])) {
				parts, smaller = parts-1, true
			}
		}
		if !smaller {
			if parts == len(all) {
				return
			}
			parts *= 2
		}
	}
}

// nodes removes nodes, many at once at first. It begins with the highest numbers, because
// then the random numbers of the other nodes stay the same.
func (s *shrinker) nodes() {
	for many := s.best.Nodes / 2; many > 0; many /= 2 {
		for last := s.best.Nodes; last > 0; last = min(last-many, s.best.Nodes) {
			s.try(s.best.without(max(0, last-many), last))
		}
	}
}

// without removes the nodes from one number to before another. Higher numbers move down.
// A fault that has lost all its nodes is removed too.
func (p Plan) without(from, to int) Plan {
	p = p.clone()
	gone := to - from
	p.Nodes -= gone
	move := func(s *Set) (emptied bool) {
		before := len(*s)
		*s = slices.DeleteFunc(*s, func(n uint32) bool { return int(n) >= from && int(n) < to })
		for i, n := range *s {
			if int(n) >= to {
				(*s)[i] = n - uint32(gone)
			}
		}
		return before > 0 && len(*s) == 0
	}
	for i := range slices.Backward(p.Faults) {
		emptied := false
		for _, set := range p.Faults[i].sets() {
			emptied = move(set) || emptied
		}
		if emptied {
			p.Faults = slices.Delete(p.Faults, i, i+1)
		}
	}
	move(&p.Healed)
	return p
}

// sets removes nodes from the sets of the faults.
func (s *shrinker) sets() {
	for i := 0; i < len(s.best.Faults); i++ {
		for j := range s.best.Faults[i].sets() {
			set := func(p *Plan) *Set { return p.Faults[i].sets()[j] }
			for many := len(*set(&s.best)) / 2; many > 0; many /= 2 {
				for last := len(*set(&s.best)); last > 0; last -= many {
					p := s.best.clone()
					if last > len(*set(&p)) || len(*set(&p)) <= many {
						continue
					}
					*set(&p) = slices.Delete(*set(&p), max(0, last-many), last)
					s.try(p)
				}
			}
		}
	}
}

// times makes everything happen earlier.
func (s *shrinker) times() {
	s.sooner(0, func(p *Plan) *time.Duration { return &p.Form })
	for i := range s.best.Faults {
		s.gap(i)
	}
	s.sooner(time.Second, func(p *Plan) *time.Duration { return &p.For })
}

// sooner shortens a duration to the minimum, or by half as often as possible.
func (s *shrinker) sooner(least time.Duration, of func(p *Plan) *time.Duration) {
	to := func(d time.Duration) bool {
		p := s.best.clone()
		if d < least || d >= *of(&p) {
			return false
		}
		*of(&p) = d
		return s.try(p.endFaults())
	}
	if to(least) {
		return
	}
	for to(tidyTime(*of(&s.best) / 2)) {
	}
}

// gap shortens the time before a fault. All later faults move with it.
func (s *shrinker) gap(i int) {
	if i >= len(s.best.Faults) {
		return
	}
	least := max(s.best.before(i)/64, shortest)
	for cut := s.best.before(i); cut > least; {
		p := s.best.clone()
		at := p.Faults[i].At
		for j := range p.Faults {
			if p.Faults[j].At >= at {
				p.Faults[j].At -= cut
			}
		}
		p.For = max(0, p.For-cut)
		if s.try(p) {
			cut = s.best.before(i)
		}
		cut /= 2
	}
}

// before returns the time between a fault and the previous one.
func (p Plan) before(i int) time.Duration {
	at, before := p.Faults[i].At, time.Duration(0)
	for _, f := range p.Faults {
		if f.At < at {
			before = max(before, f.At)
		}
	}
	return at - before
}

// simplify sets fields to their defaults, or at least to simpler values.
func (s *shrinker) simplify() {
	s.usual()
	s.fields(func(p *Plan) reflect.Value { return reflect.ValueOf(&p.Config).Elem() })
	for i := 0; i < len(s.best.Faults); i++ {
		s.fields(func(p *Plan) reflect.Value { return reflect.ValueOf(&p.Faults[i]).Elem() })
	}
}

// usual tries the plan without a second phase, with punctual drivers, with the plain wire, and with the usual
// profile and configuration.
func (s *shrinker) usual() {
	p := s.best.clone()
	p.Healed = nil
	s.try(p)
	p = s.best.clone()
	p.Late = nil
	s.try(p)
	p = s.best.clone()
	p.Wire = WirePlain
	s.try(p)
	p = s.best.clone()
	p.Profile, p.Config = LAN.Name, swim.Config{}
	if !s.try(p) {
		p.Profile = s.best.Profile
		s.try(p)
	}
}

// fields simplifies all fields below a struct of the plan.
func (s *shrinker) fields(of func(p *Plan) reflect.Value) {
	list := func(p *Plan) (all []field) {
		fieldsOf(of(p), p.usual(), func(f field) { all = append(all, f) })
		return all
	}
	for i := 0; i < len(list(&s.best)); i++ {
		// The number of fields changes only when a struct becomes zero. Its fields come
		// next in the list.
		try := func(value reflect.Value) bool {
			p := s.best.clone()
			list(&p)[i].value.Set(value)
			return s.try(p)
		}
		for smaller := true; smaller && i < len(list(&s.best)); {
			smaller = slices.ContainsFunc(simpler(list(&s.best)[i]), try)
		}
	}
}

// simpler returns simpler values for a field, the simplest first.
func simpler(f field) (values []reflect.Value) {
	name := f.path[strings.LastIndexByte(f.path, '.')+1:]
	add := func(v reflect.Value) {
		if !v.Equal(f.value) {
			values = append(values, v.Convert(f.value.Type()))
		}
	}
	// A zero For can mean "for ever", which is not simpler. Method gap changes At.
	if f.path != "For" && f.path != "At" {
		add(f.trivial)
	}
	if f.value.Kind() != reflect.Struct && !f.trivial.IsZero() {
		return values // a setting is tried with its default only
	}
	switch {
	case f.value.Type() == reflect.TypeFor[time.Duration]():
		d := time.Duration(f.value.Int())
		if name != "At" && d >= 2*shortest {
			add(reflect.ValueOf(tidyTime(d / 2)))
		}
		if tidyTime(d) > 0 {
			add(reflect.ValueOf(tidyTime(d)))
		}
	case f.value.CanInt():
		add(reflect.ValueOf(f.value.Int() / 2))
	case f.value.Kind() == reflect.Float64:
		add(reflect.ValueOf(tidyFloat(f.value.Float())))
	}
	return values
}

// shortest is the shortest duration that is worth halving.
const shortest = time.Millisecond

// tidyTime rounds a duration down to about two digits.
func tidyTime(d time.Duration) time.Duration {
	for _, unit := range []time.Duration{time.Minute, 10 * time.Second, time.Second, 100 * time.Millisecond, 10 * time.Millisecond, time.Millisecond, 100 * time.Microsecond, 10 * time.Microsecond} {
		if d >= 10*unit {
			return d.Truncate(unit)
		}
	}
	return d
}

// tidyFloat rounds a number down to one digit.
func tidyFloat(x float64) float64 {
	for unit := 1.0; unit > 1e-9; unit /= 10 {
		if x >= unit {
			return math.Floor(x/unit) * unit
		}
	}
	return 0
}

// usual returns the configuration of the plan's profile.
func (p Plan) usual() swim.Config {
	p.Config = swim.Config{}
	return p.profile().Config
}

// clone returns a deep copy of the plan.
func (p Plan) clone() Plan {
	p.Faults, p.Healed = slices.Clone(p.Faults), slices.Clone(p.Healed)
	for i := range p.Faults {
		f := &p.Faults[i]
		f.Groups = slices.Clone(f.Groups)
		for _, set := range f.sets() {
			*set = slices.Clone(*set)
		}
		if f.Link != nil {
			f.Link = new(*f.Link)
		}
		if f.Config != nil {
			f.Config = new(*f.Config)
		}
	}
	return p
}

// sets returns all sets of nodes in a fault.
func (f *Fault) sets() []*Set {
	sets := []*Set{&f.Nodes, &f.To}
	for i := range f.Groups {
		sets = append(sets, &f.Groups[i])
	}
	return sets
}
