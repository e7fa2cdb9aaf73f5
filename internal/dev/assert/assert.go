// Package assert has the assertions that the tests of this repository share, and a log whose lines
// they can check.
package assert

import (
	"errors"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Must ends the test if there is an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Equal fails the test unless two values are deeply equal.
func Equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// WantError fails the test unless an error wraps another one.
func WantError(t testing.TB, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: error %v, want %v", what, got, want)
	}
}

// AtMost logs a figure, and fails the test if it is above a limit.
func AtMost[T int | time.Duration](t *testing.T, what string, got, most T) {
	t.Helper()
	if t.Logf("%s: %v", what, got); got > most {
		t.Errorf("%s: at most %v is allowed", what, most)
	}
}

// ErrTest is an error for tests to inject.
var ErrTest = errors.New("error of the test")

// A LogBook keeps the lines of a log.
type LogBook struct {
	level slog.LevelVar
	mu    sync.Mutex
	lines []string
}

func (b *LogBook) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, string(line))
	return len(line), nil
}

// Want checks that there is one new line for each text.
func (b *LogBook) Want(t *testing.T, texts ...string) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.EqualFunc(b.lines, texts, strings.Contains) {
		t.Errorf("the log has %q, want %q", b.lines, texts)
	}
	b.lines = nil
}

// LogOf replaces a logger by one that keeps the lines from a level on.
func LogOf(log **slog.Logger, level slog.Level) *LogBook {
	*log = NewLogger()
	return BookOf(*log, level)
}

// NewLogger returns a logger that keeps nothing until [BookOf] is called.
func NewLogger() *slog.Logger {
	b := &LogBook{}
	b.level.Set(math.MaxInt)
	return slog.New(bookHandler{slog.NewTextHandler(b, &slog.HandlerOptions{Level: &b.level}), b})
}

type bookHandler struct {
	slog.Handler
	book *LogBook
}

// BookOf makes a logger from [NewLogger] keep its lines from a level on, and returns the book in
// which it does.
func BookOf(log *slog.Logger, level slog.Level) *LogBook {
	b := log.Handler().(bookHandler).book
	b.level.Set(level)
	return b
}
