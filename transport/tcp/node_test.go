package tcp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestRunningAndRecentHandshakesAreReported(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		const running, hung, absent = 2, 3, 4
		a := inMemory(t, network, 1, member(ca))
		inMemory(t, network, running, member(ca))
		defer must(network.Listen(addr(hung))).Close()
		for _, to := range []int{running, hung, absent} {
			must(0, a.WriteTo([]byte("ping"), addr(to)))
		}
		want := func(with int, within time.Duration, want bool) {
			t.Helper()
			synctest.Wait()
			if got := a.HadHandshake(addr(with), within); got != want {
				t.Errorf("a handshake with %d within %v: %v", with, within, got)
			}
		}
		time.Sleep(2 * time.Second)
		want(running, time.Minute, true)
		want(running, time.Second, false)
		want(hung, 0, true)
		want(absent, time.Minute, false)
		time.Sleep(openingTime)
		want(hung, time.Minute, false)
	})
}

func TestSlowHandshakeIsRememberedForAWhile(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		a, late := inMemory(t, network, 1, member(ca)), must(network.Listen(addr(2)))
		wantAfter := func(d time.Duration, want bool) {
			t.Helper()
			time.Sleep(d)
			if got := a.AreHandshakesSlow(); got != want {
				t.Errorf("handshakes are slow: %v", got)
			}
		}
		must(0, a.WriteTo([]byte("ping"), addr(2)))
		wantAfter(2*time.Second, false)
		endOf(t, must(New(late, member(ca))))
		wantAfter(5*time.Second, true)
		wantAfter(2*time.Second, false)
	})
}
