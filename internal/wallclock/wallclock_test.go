package wallclock

import (
	"testing"
	"time"
	"unsafe"
)

// whenClockWas returns a time that was taken so long ago, before the wall clock was set
// forward by a step.
func whenClockWas(t *testing.T, ago, step time.Duration) time.Time {
	t.Helper()
	taken := time.Now().Add(-ago)
	// A time has a reading of both clocks. Its second word is that of the monotonic one.
	type both struct {
		wall uint64
		ext  int64
		loc  *time.Location
	}
	later := taken.Add(-step)
	(*both)(unsafe.Pointer(&later)).ext += int64(step)
	if got := time.Since(later) - ago; got.Abs() > time.Minute || later.Round(0).Sub(taken.Round(0)) != -step {
		t.Fatalf("a time has another form: %v", later)
	}
	return later
}

// TestTimesAreThoseOfTheClockAsItIsNow: how long ago something was stays right when the
// clock is set.
func TestTimesAreThoseOfTheClockAsItIsNow(t *testing.T) {
	for _, step := range []time.Duration{0, time.Hour, -time.Hour} {
		// In JSON there is only the wall clock.
		said := Of(whenClockWas(t, 10*time.Minute, step)).Round(0)
		if ago := time.Now().Round(0).Sub(said); (ago - 10*time.Minute).Abs() > 10*time.Second {
			t.Errorf("clock set by %v: it says %v ago", step, ago)
		}
	}
	at := time.Now()
	if Of(at) != at {
		t.Error("a time changes though the clock was not set")
	}
}
