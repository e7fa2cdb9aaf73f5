package memberlist

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockedUDPIsLoggedOnceAMinute(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const warning = `[WARN] memberlist: Was able to connect to "m1" over TCP but UDP`
		all := w.cluster(2)
		if all[0].journal.count(warning) > 0 {
			t.Error("a warning while UDP works")
		}
		all[1].link.noUDP.Store(true)
		if time.Sleep(90 * time.Second); all[0].journal.count(warning) != 2 {
			t.Error(all[0].journal.count(warning))
		}
	})
}

// A few more pings are enough to keep a transport busy that takes a sixth of a second for each ack.
func TestMemberWhoseAcksAreLateGetsNoWarningAndNoExtraPing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2)
		all[1].link.slowWrites(700 * time.Millisecond)
		before := all[0].link.written.Load()
		time.Sleep(20 * time.Second)
		if n, warned := all[0].link.written.Load()-before, all[0].journal.count("UDP probes failed"); n > 42 || warned > 0 {
			t.Errorf("%d datagrams for 20 pings and 20 acks, and %d warnings", n, warned)
		}
	})
}

func TestSeedThatCannotBeResolvedIsLoggedOnceAMinute(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start(0)
		for range 9 {
			if _, err := a.Join([]string{"x:y", "/z"}); err == nil {
				t.Error("joined")
			}
			time.Sleep(10 * time.Second)
		}
		if got := a.journal.count("[WARN] memberlist: Failed to resolve"); got != 4 {
			t.Error(got)
		}
	})
}

func TestPublicAddressWithoutKeyIsLogged(t *testing.T) {
	for _, c := range []struct {
		ip        string
		key, want int
	}{{"8.8.8.8", 0, 1}, {"2600::1", 0, 1}, {"8.8.8.8", 16, 0}, {"10.0.0.1", 0, 0}, {"100.64.0.1", 0, 0}, {"127.0.0.1", 0, 0}, {"fe80::1", 0, 0}} {
		inWorld(t, func(t *testing.T, w *world) {
			a := w.start(0, func(m *machine) { m.link.addr.IP, m.conf.SecretKey = net.ParseIP(c.ip), make([]byte, c.key) })
			if synctest.Wait(); a.journal.count("[WARN] memberlist: Binding to public address") != c.want {
				t.Error(c)
			}
		})
	}
}
