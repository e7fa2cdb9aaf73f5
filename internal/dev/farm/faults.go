package farm

import (
	"flag"
	"slices"
	"testing"
	"time"
)

var seeds = flag.Int("seeds", 1, "how many seeds each fault and each mix of calls gets")

// A fault befalls a farm of eight servers.
type fault struct {
	name string
	// mostKeyed is how many calls with a key may fail. It leaves a margin above the worst of 20
	// seeds. Each server owns the keys of about 375 calls.
	mostKeyed int
	begin     func(*Farm)
}

var faults = []fault{
	{"one server freezes", 90, func(f *Farm) { f.Servers[0].Freeze(40 * time.Second) }},
	{"one loses power", 90, func(f *Farm) { f.Servers[0].PowerOff() }},
	{"six lose power", 400, func(f *Farm) {
		for _, m := range f.Servers[:6] {
			m.PowerOff()
		}
	}},
	// It can take the whole time until one end of the link probes the other.
	{"one link", 450, func(f *Farm) { f.Cut([]*Machine{f.Caller}, f.Servers[:1]) }},
	// The caller occasionally gets no hint about one of the servers, which is then like one link.
	{"a link between zones", 500, func(f *Farm) { f.Cut([]*Machine{f.Caller, f.Servers[3], f.Servers[4]}, f.Servers[:3]) }},
	{"one server hangs", 60, func(f *Farm) { f.Servers[0].Hangs.Store(true) }},
}

// Calls is how many calls follow each fault in [MeasureFaults].
const Calls = 3000

// MeasureFaults logs how many calls with a deadline of a second fail in the 30 seconds after each
// kind of fault, and fails the test if that is more than most with any seed. connect starts the
// servers and the client.
func MeasureFaults(t *testing.T, most int, connect func(*testing.T, *Farm) Call) {
	t.Helper()
	measureFaults(t, func(fault) int { return most }, connect)
}

// MeasureKeyedFaults is like [MeasureFaults] for calls with a key. These leave their owner later, so
// each fault has its own bound.
func MeasureKeyedFaults(t *testing.T, connect func(*testing.T, *Farm) Call) {
	t.Helper()
	measureFaults(t, func(f fault) int { return f.mostKeyed }, connect)
}

func measureFaults(t *testing.T, bound func(fault) int, connect func(*testing.T, *Farm) Call) {
	t.Helper()
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			failed := make([]int, *seeds)
			for seed := range failed {
				Run(t, 8, uint64(seed), func(t *testing.T, f *Farm) {
					call := connect(t, f)
					if early := Load(200, time.Second, call); early > 0 {
						t.Fatalf("%d calls fail without a fault", early)
					}
					fault.begin(f)
					failed[seed] = Load(Calls, time.Second, call)
				})
			}
			slices.Sort(failed)
			worst := failed[len(failed)-1]
			t.Logf("failed calls of %d: median %d, worst %d", Calls, failed[len(failed)/2], worst)
			if most := bound(fault); worst > most {
				t.Errorf("at most %d may fail", most)
			}
		})
	}
}
