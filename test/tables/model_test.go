package tables

import (
	"fmt"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// This file says what one key may answer.

type kind uint8

const (
	get kind = iota
	set
	setBriefly // The key expires after briefTime.
	remove
	swapPure // All swaps return what the key has had.
	swapImpure
	swapCareless // It changes nothing if the key may be lost.
	kinds
)

const briefTime = 5 * time.Second

func (k kind) String() string {
	return [...]string{"get", "set", "set briefly", "delete", "pure swap", "impure swap", "careless swap"}[k]
}

// A value is unique among those that a run writes, or one of these two.
type value = int

const (
	nothing value = 0
	lost    value = -1 // The table has said that the key may have been lost.
)

type input struct {
	kind  kind
	value value
	began time.Time
}

type output struct {
	seen      value
	isUnknown bool
	ended     time.Time
}

// A state is what the key has.
type state struct {
	value value
	// From mayExpire on, the key may be gone, and from mustExpire on it must be. Both may be zero.
	mayExpire, mustExpire time.Time
}

// copyTime is the most that copies on their way can add to a time to live in these runs.
const copyTime = 2 * time.Minute

// step returns the state that a call leaves, and whether it can have had its answer.
func step(before state, in input, out output) (isPossible bool, after state) {
	switch in.kind {
	case set:
		return true, state{value: in.value}
	case setBriefly:
		after = state{value: in.value, mayExpire: in.began.Add(briefTime * 9 / 10)}
		if !out.isUnknown {
			after.mustExpire = out.ended.Add(briefTime + copyTime)
		}
		return true, after
	case remove:
		return true, state{}
	}
	isKept := out.seen == before.value && (before.mustExpire.IsZero() || in.began.Before(before.mustExpire))
	hasExpired := out.seen == nothing && !before.mayExpire.IsZero() && !out.ended.Before(before.mayExpire)
	switch {
	case !out.isUnknown && out.seen != lost && !isKept && !hasExpired:
		return false, before
	case in.kind == swapCareless && out.seen == lost:
	case in.kind != get:
		return true, state{value: in.value}
	case hasExpired:
		return true, state{}
	}
	return true, before // A lost key may return, until somebody sets or deletes it.
}

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, in, out any) (bool, any) { return step(before.(state), in.(input), out.(output)) },
}

func describe(op porcupine.Operation) string {
	in, out := op.Input.(input), op.Output.(output)
	answer := fmt.Sprint("saw ", out.seen)
	if out.isUnknown {
		answer = "unknown"
	}
	const layout = "04:05.000"
	return fmt.Sprintf("%s to %s %v: %v %d, %s", in.began.Format(layout), out.ended.Format(layout), op.Metadata, in.kind, in.value, answer)
}

func TestModelRefusesWhatIsWrong(t *testing.T) {
	type call struct {
		kind        kind
		value, seen value
	}
	for name, test := range map[string]struct {
		calls   []call
		isRight bool
	}{
		"swaps":              {[]call{{swapPure, 1, nothing}, {swapImpure, 2, 1}, {get, 0, 2}}, true},
		"a lost key returns": {[]call{{set, 1, 0}, {get, 0, lost}, {get, 0, 1}}, true},
		"a refused swap":     {[]call{{set, 1, 0}, {swapCareless, 2, lost}, {get, 0, 1}}, true},
		"it has an effect":   {[]call{{set, 1, 0}, {swapCareless, 2, lost}, {get, 0, 2}}, false},
		"a stale read":       {[]call{{set, 1, 0}, {set, 2, 0}, {get, 0, 1}}, false},
		"a silent loss":      {[]call{{set, 1, 0}, {get, 0, nothing}}, false},
		"a swap runs twice":  {[]call{{swapPure, 1, 1}}, false},
		"a deleted key":      {[]call{{set, 1, 0}, {remove, 0, 0}, {get, 0, 1}}, false},
		"an early expiry":    {[]call{{setBriefly, 1, 0}, {get, 0, nothing}}, false},
		"an expiry":          {[]call{{setBriefly, 1, 0}, {get, 0, 1}, {get, 0, nothing}}, true},
		"an expired key":     {[]call{{setBriefly, 1, 0}, {get, 0, 1}, {get, 0, nothing}, {get, 0, 1}}, false},
	} {
		var history []porcupine.Operation
		for i, c := range test.calls {
			at := time.Unix(int64(3*i), 0)
			history = append(history, porcupine.Operation{
				Input: input{kind: c.kind, value: c.value, began: at}, Call: int64(2 * i),
				Output: output{seen: c.seen, ended: at}, Return: int64(2*i + 1),
			})
		}
		if porcupine.CheckOperations(model, history) != test.isRight {
			t.Errorf("%s: the verdict is not %t", name, test.isRight)
		}
	}
}
