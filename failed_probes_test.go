package selkie

import "testing"

func TestFailedProbesBelongToOneIncarnation(t *testing.T) {
	var f failedProbes
	for i := range 100 {
		f.add(Member{Incarnation: uint64(i)}, FailedProbe{Helpers: i})
	}
	if len(f) != maxFailedProbes || f.of(Member{Incarnation: 98}).Helpers != 98 || f.of(Member{Incarnation: 100}) != (FailedProbe{}) {
		t.Errorf("probes: %v", f)
	}
}
