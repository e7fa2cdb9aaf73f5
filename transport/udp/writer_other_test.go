//go:build !unix

package udp

import (
	"errors"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A slowSocket lets the deadline of some writes pass, and accepts the later ones.
type slowSocket struct {
	timeouts int
	deadline time.Time
}

func (s *slowSocket) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return nil
}

func (s *slowSocket) WriteToUDPAddrPort(b []byte, _ netip.AddrPort) (int, error) {
	if s.timeouts == 0 {
		return len(b), nil
	}
	s.timeouts--
	time.Sleep(time.Until(s.deadline))
	return 0, os.ErrDeadlineExceeded
}

func TestOneMissedDeadlineLosesNoDatagram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &writer{socket: &slowSocket{timeouts: 1}}
		for range 2 {
			if err := w.write(nil, netip.AddrPort{}); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestWaitsForAFullBufferDoNotAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := &writer{socket: &slowSocket{timeouts: 100}}, time.Now()
		for range 10 {
			if err := w.write(nil, netip.AddrPort{}); !errors.Is(err, syscall.EAGAIN) {
				t.Errorf("got %v, want EAGAIN", err)
			}
		}
		if took := time.Since(began); took != longestWait {
			t.Errorf("ten writes took %v, want %v", took, longestWait)
		}
	})
}
