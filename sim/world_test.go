package sim

import (
	"runtime"
	"testing"
	"time"
)

func TestNodesFindEachOther(t *testing.T) {
	w := New(1, LAN)
	w.Grow(16)
	if !w.RunUntil(time.Minute, func() bool { return w.AllSee(15) }) {
		t.Fatal("some nodes do not know each other after a minute")
	}
	w.Node(3).Crash()
	if !w.RunUntil(time.Minute, func() bool { return w.AllSee(14) }) {
		t.Fatal("a crash went unnoticed for a minute")
	}
}

// The same seed gives the same run, with any number of CPUs and on 32-bit machines.
func TestSameSeedSameRun(t *testing.T) {
	const written = 0x73bef7bdda7f9468
	run := func() uint64 { return eventful(7, LAN, 9, nil).Hash() }
	first := run()
	if first != written {
		t.Errorf("%#x, as written down %#x: if the protocol or the simulator changed, write it down anew", first, uint64(written))
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	if again := run(); again != first {
		t.Errorf("%x, then %x", first, again)
	}
}
