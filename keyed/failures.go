package keyed

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/codec"
)

// This file calls the functions of the program, and logs the failures that nobody could trace
// otherwise. The log never has a key, because keys are often secrets, such as tokens of sessions.

// failurePause is the least time between two lines about a function, which may fail in every call.
const failurePause = time.Minute

// A failureLog writes to the node's log. Any goroutine may use it.
type failureLog struct {
	log *slog.Logger // Open sets it before any function runs.

	mu     sync.Mutex
	latest map[string]failureLine // Its keys are the names of operations, and "" for Merge.
}

// A failureLine is the latest line about a function.
type failureLine struct {
	written time.Time
	skipped int // This many failures have had no line since.
}

func newFailureLog() *failureLog {
	return &failureLog{log: slog.New(slog.DiscardHandler), latest: make(map[string]failureLine)}
}

// admit counts a failure of a function, and reports whether it gets a line.
func (l *failureLog) admit(function string) (skipped int, isDue bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, isKnown := l.latest[function]
	if isKnown && time.Since(last.written) < failurePause {
		last.skipped++
		l.latest[function] = last
		return 0, false
	}
	l.latest[function] = failureLine{written: time.Now()}
	return last.skipped, true
}

// write logs a failure of a function, unless the line about its last one is recent.
func (l *failureLog) write(function, message string, stack []byte, attrs ...any) {
	skipped, isDue := l.admit(function)
	if !isDue {
		return
	}
	attrs = append(attrs, "skipped", skipped)
	if stack != nil {
		attrs = append(attrs, "stack", string(stack))
	}
	l.log.Error(message, attrs...)
}

// guarded calls a function of the program. It returns a panic as an error with a stack.
func guarded(f func() ([]byte, error)) (result, stack []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			stack = debug.Stack()
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	result, err = f()
	return result, nil, err
}

// run calls an operation of the program. It logs only a panic, because an error tells the caller
// all that there is to know.
func (l *failureLog) run(op *operation, s *slot, payload []byte) ([]byte, error) {
	answer, stack, err := guarded(func() ([]byte, error) { return op.run(s, payload) })
	if stack != nil {
		l.write(op.name, "an operation has panicked", stack, "operation", op.name, "error", err.Error())
	}
	return answer, err
}

// combinerOf returns a merge function for encoded values. Ours stays if anything fails.
func combinerOf[V any](merge func(key string, ours, theirs V) V, failures *failureLog) func(key, ours, theirs []byte) []byte {
	return func(key, ours, theirs []byte) []byte {
		merged, stack, err := guarded(func() ([]byte, error) { return mergeEncoded(merge, key, ours, theirs) })
		if err != nil {
			failures.write("", "Merge has failed, so the other side's value of a key is dropped", stack, "error", err.Error())
			return ours
		}
		return merged
	}
}

func mergeEncoded[V any](merge func(key string, ours, theirs V) V, key, ours, theirs []byte) ([]byte, error) {
	a, err := codec.Decode[V](slices.Clone(ours))
	if err != nil {
		return nil, fmt.Errorf("our value cannot be read: %w", err)
	}
	b, err := codec.Decode[V](slices.Clone(theirs))
	if err != nil {
		return nil, fmt.Errorf("their value cannot be read: %w", err)
	}
	merged, err := codec.Encode(merge(string(key), a, b))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the result cannot be stored: %w", err)
	case len(merged) > MaxValue:
		return nil, fmt.Errorf("the result has %d bytes, and a value may have %d", len(merged), MaxValue)
	}
	return merged, nil
}
