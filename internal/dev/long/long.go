// Package long tells short tests from long ones. "go test work" runs only the short ones, and with
// SELKIE_LONG=1 it runs both. A test or subtest is long if it takes more than a fifth of a second.
package long

import (
	"os"
	"testing"
)

// Enabled reports whether this run includes the long tests.
func Enabled() bool { return os.Getenv("SELKIE_LONG") != "" }

// Only skips a test unless this run includes the long tests.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled() {
		t.Skip("this is a long test: set SELKIE_LONG=1 to run it")
	}
}

// Pick returns the size of a test that has a small and a full form, such as its number of seeds.
// The full form must check everything that the small one does.
func Pick[T any](small, full T) T {
	if Enabled() {
		return full
	}
	return small
}
