package recipe

import (
	"testing"
	"time"
)

// Patience limits each script and each wait. It is generous, because many scenarios share one
// machine.
const Patience = 5 * time.Minute

const pollInterval = 500 * time.Millisecond

// Eventually waits until check returns nil, and ends the test if that takes longer than limit.
func Eventually(t *testing.T, limit time.Duration, check func() error) {
	t.Helper()
	end, tick := time.Now().Add(limit), time.Tick(pollInterval)
	for err := check(); err != nil; err = check() {
		if now := <-tick; now.After(end) {
			t.Fatalf("after %v: %v", limit, err)
		}
	}
}

// Consistently repeats check for a while, and ends the test at the first error.
func Consistently(t *testing.T, duration time.Duration, check func() error) {
	t.Helper()
	for end, tick := time.Now().Add(duration), time.Tick(pollInterval); time.Now().Before(end); <-tick {
		if err := check(); err != nil {
			t.Fatal(err)
		}
	}
}
