//go:build !unix

package udp

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// A writer hands datagrams to the system. The sockets of package net have no call here that only
// tries, so it waits a moment for room in the send buffer. One goroutine at a time uses it.
type writer struct {
	socket packetWriter
	full   time.Time // when it last waited in vain
}

// A packetWriter is the part of a [net.UDPConn] that a writer uses.
type packetWriter interface {
	SetWriteDeadline(t time.Time) error
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
}

const (
	longestWait = 10 * time.Millisecond
	// tries is how many attempts share that time. If the thread is delayed, a deadline can pass
	// before the system has seen the datagram, so a single timeout does not prove that the buffer
	// is full.
	tries = 2
	// fullRest is how long datagrams are dropped after a wait, so that waits do not add up.
	fullRest = 100 * time.Millisecond
)

func newWriter(socket *net.UDPConn, _ syscall.RawConn, _ netip.Addr) *writer {
	return &writer{socket: socket}
}

// write sends a datagram.
func (w *writer) write(b []byte, to netip.AddrPort) error {
	if time.Since(w.full) < fullRest {
		return syscall.EAGAIN
	}
	for range tries {
		if err := w.socket.SetWriteDeadline(time.Now().Add(longestWait / tries)); err != nil {
			return err
		}
		if _, err := w.socket.WriteToUDPAddrPort(b, to); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
	w.full = time.Now()
	return syscall.EAGAIN
}
