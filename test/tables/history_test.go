package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/selkie-go/selkie/keyed"
)

// This file makes calls, and records what has become of them.

func swap(e *keyed.Entry[value], next value) (value, error) {
	seen, _ := e.Get()
	if e.MayBeLost() {
		seen = lost
	}
	e.Set(next)
	e.SetTTL(0)
	return seen, nil
}

// swapSlowly is often still running when its part is handed over.
func swapSlowly(e *keyed.Entry[value], next value) (value, error) {
	time.Sleep(100 * time.Millisecond)
	return swap(e, next)
}

// swapWithoutAsking takes a lost key for a missing one, unless the table stops it.
func swapWithoutAsking(e *keyed.Entry[value], next value) (value, error) {
	seen, _ := e.Get()
	e.Set(next)
	e.SetTTL(0)
	return seen, nil
}

var (
	careless = keyed.Op[value, value, value]{Name: "careless", Pure: true, Func: swapWithoutAsking}
	pure     = keyed.Op[value, value, value]{Name: "pure", Pure: true, Func: swap}
	impure   = keyed.Op[value, value, value]{Name: "impure", Func: swapSlowly}
)

const (
	// busyKeys is how many keys get calls at a time.
	busyKeys = 12
	// A key is replaced after so many unknown outcomes, each of which doubles the checker's work.
	maxUnknown = 5
)

// A history has the calls of one run.
type history struct {
	ticks, values atomic.Int64

	mu        sync.Mutex
	busy      [busyKeys]string
	calls     map[string][]porcupine.Operation
	unknown   map[string]int
	answered  int
	losses    int     // So many answers have said that their key may have been lost.
	errs      []error // These are of members that were running throughout the call.
	errsSince time.Time
}

func newHistory(seed uint64) *history {
	h := &history{calls: make(map[string][]porcupine.Operation), unknown: make(map[string]int)}
	for i := range h.busy {
		h.busy[i] = fmt.Sprint(seed, "-", i)
	}
	return h
}

// callAtRandom makes a call, and pauses.
func (h *history) callAtRandom(ctx context.Context, p *program, random *rand.Rand) {
	h.mu.Lock()
	key := h.busy[random.IntN(busyKeys)]
	h.mu.Unlock()
	k := get
	if random.IntN(2) == 0 {
		k = kind(random.IntN(int(kinds)))
	}
	h.call(ctx, p, key, k)
	// Most pauses are short, so that calls also meet the short steps of a handover.
	pause := time.Duration(math.Pow(random.Float64(), 4) * float64(time.Second))
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	}
}

func (h *history) call(ctx context.Context, p *program, key string, k kind) {
	in := input{kind: k, began: time.Now()}
	if k != get && k != remove {
		in.value = value(h.values.Add(1))
	}
	op := porcupine.Operation{Input: in, Call: h.ticks.Add(1), Metadata: p.name}
	seen, err := perform(ctx, p.table, key, in)
	op.Return = h.ticks.Add(1)
	out := output{seen: seen, isUnknown: errors.Is(err, keyed.ErrUnknown), ended: time.Now()}
	op.Output = out

	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil && ctx.Err() == nil && !p.isStopping.Load() && !in.began.Before(h.errsSince) {
		h.errs = append(h.errs, fmt.Errorf("%v at %s, %s: %w", k, p.name, in.began.Format("04:05.000"), err))
	}
	switch {
	case err == nil:
		h.answered++
	case out.isUnknown && k != get:
		op.Return = math.MaxInt64
		h.noteUnknown(key)
	default:
		return // If it has had an effect, somebody will see a value that nobody has written.
	}
	if seen == lost {
		h.losses++
	}
	h.calls[key] = append(h.calls[key], op)
}

// forgetErrors forgets those of the calls that have begun by now.
func (h *history) forgetErrors() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.errs = nil
	h.errsSince = time.Now()
}

func (h *history) noteUnknown(key string) {
	h.unknown[key]++
	if i := slices.Index(h.busy[:], key); i >= 0 && h.unknown[key] >= maxUnknown {
		h.busy[i] += "+"
	}
}

func perform(ctx context.Context, table *keyed.Table[value], key string, in input) (seen value, err error) {
	switch in.kind {
	case set:
		return nothing, table.Set(ctx, key, in.value, 0)
	case setBriefly:
		return nothing, table.Set(ctx, key, in.value, briefTime)
	case remove:
		return nothing, table.Delete(ctx, key)
	case swapPure:
		return table.Do(ctx, pure, key, in.value)
	case swapImpure:
		return table.Do(ctx, impure, key, in.value)
	case swapCareless:
		seen, err = table.Do(ctx, careless, key, in.value)
	default:
		seen, _, err = table.Get(ctx, key)
	}
	if errors.Is(err, keyed.ErrLost) {
		return lost, nil
	}
	return seen, err
}

// check fails the test for each key whose calls are not linearizable.
func (h *history) check(t *testing.T) {
	t.Helper()
	for key, calls := range h.calls {
		if porcupine.CheckOperations(model, calls) {
			continue
		}
		slices.SortFunc(calls, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
		_, info := porcupine.CheckOperationsVerbose(model, calls, 0)
		longest := slices.MaxFunc(append(info.PartialLinearizations()[0], nil), func(a, b []int) int { return len(a) - len(b) })
		var lines []string
		for _, op := range calls[max(len(longest)-15, 0):min(len(longest)+10, len(calls))] {
			lines = append(lines, describe(op))
		}
		t.Errorf("the key %q is not linearizable, about here:\n%s", key, strings.Join(lines, "\n"))
	}
}
