package udp

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// A gauge is a send buffer of 400 KB.
type gauge struct{ used, asked int }

func (g *gauge) quota() *sendQuota {
	return &sendQuota{measure: func() (int, int) {
		g.asked++
		return g.used, 400_000
	}}
}

func hostAt(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}) }

// wantAllowed offers 100 datagrams.
func wantAllowed(t *testing.T, r *sendQuota, to netip.Addr, want int) {
	t.Helper()
	got := 0
	for range 100 {
		if r.allows(to, 1000) {
			got++
		}
	}
	if got != want {
		t.Errorf("%d datagrams for %v, want %d", got, to, want)
	}
}

func TestSilentHostsGetLessTheFullerTheBufferIs(t *testing.T) {
	for used, want := range map[int]int{0: 100, 100_000: 100, 100_001: 16, 200_000: 2, 300_000: 0, 500_000: 0} {
		synctest.Test(t, func(t *testing.T) {
			r := (&gauge{used: used}).quota()
			wantAllowed(t, r, hostAt(1), want)
			wantAllowed(t, r, hostAt(2), want)
			time.Sleep(holdTime)
			wantAllowed(t, r, hostAt(1), want)
		})
	}
}

func TestHostIsNotLimitedWhileItIsHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := (&gauge{used: 390_000}).quota()
		near := netip.MustParseAddr("fe80::1%2")
		wantAllowed(t, r, near, 0)
		r.hear(near.WithZone("eth0"))
		wantAllowed(t, r, near, 100)
		time.Sleep(holdTime)
		wantAllowed(t, r, near, 0)
	})
}

func TestEmptyBufferIsSeldomMeasuredAndNeedsNoTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &gauge{used: 200_000}
		r := g.quota()
		wantAllowed(t, r, hostAt(1), 2)
		*g = gauge{}
		time.Sleep(2 * holdTime)
		wantAllowed(t, r, hostAt(1), 100)
		if r.hear(hostAt(1)); g.asked > 5 || r.hosts != nil {
			t.Errorf("measured %d times, and knows %v", g.asked, r.hosts)
		}
	})
}

func TestUnknownBufferLimitsNothing(t *testing.T) {
	wantAllowed(t, &sendQuota{measure: func() (int, int) { return 0, 0 }}, hostAt(1), 100)
}

func TestNumberOfRecordedHostsIsBounded(t *testing.T) {
	r := (&gauge{used: 200_000}).quota()
	for i := range 2 * maxHosts {
		r.allows(hostAt(2*i), 1000)
		if r.hear(hostAt(2*i + 1)); len(r.hosts) > maxHosts {
			t.Fatalf("%d hosts", len(r.hosts))
		}
	}
}

func TestHostThatWasHeardBeforeABurstIsNotLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := new(gauge)
		r := g.quota()
		r.hear(hostAt(1))
		time.Sleep(holdTime / 2)
		g.used = 200_000
		wantAllowed(t, r, hostAt(1), 100)
		for i := range 300 {
			wantAllowed(t, r, hostAt(2+i), 2)
		}
		time.Sleep(holdTime / 2)
		wantAllowed(t, r, hostAt(1), 2)
	})
}

func TestMeasuringTheSendBufferAllocatesNothing(t *testing.T) {
	c, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got := testing.AllocsPerRun(20, func() { c.quota.measure() }); got != 0 {
		t.Errorf("%v allocations", got)
	}
}
