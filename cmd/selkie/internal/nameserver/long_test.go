package nameserver

import (
	"os"
	"testing"
)

// skipUnlessLong leaves a test to .ci/sim, which finds it by this call.
func skipUnlessLong(t *testing.T) {
	t.Helper()
	if os.Getenv("SELKIE_LONG") == "" {
		t.Skip("a long simulation: run make sim, or set SELKIE_LONG=1")
	}
}
