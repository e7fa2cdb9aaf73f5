//go:build unix

package udp

import (
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
)

// A writer hands datagrams to the system. It tries once, where package net would wait for room in
// the send buffer. One goroutine at a time uses it.
type writer struct {
	raw   syscall.RawConn
	is4   bool              // the family of the socket
	zones map[string]uint32 // indices of interfaces by name

	// The arguments and the result of try are fields, so that sending allocates nothing.
	try     func(fd uintptr) bool
	payload []byte
	to      syscall.Sockaddr
	to4     syscall.SockaddrInet4
	to6     syscall.SockaddrInet6
	err     error
}

func newWriter(_ *net.UDPConn, raw syscall.RawConn, local netip.Addr) *writer {
	w := &writer{raw: raw, is4: local.Is4()}
	w.try = func(fd uintptr) bool {
		w.err = syscall.Sendto(int(fd), w.payload, 0, w.to)
		return true // also after EAGAIN
	}
	return w
}

// write sends a datagram.
func (w *writer) write(b []byte, to netip.AddrPort) error {
	w.payload = b
	err := w.aim(to)
	if err == nil {
		err = w.raw.Write(w.try)
	}
	if w.payload = nil; err == nil && w.err != nil {
		delete(w.zones, to.Addr().Zone()) // the interface may have a new index
		return os.NewSyscallError("sendto", w.err)
	}
	return err
}

// aim sets the receiver.
func (w *writer) aim(to netip.AddrPort) error {
	ip, port := to.Addr(), int(to.Port())
	switch {
	case !ip.IsValid() || w.is4 && !ip.Is4():
		return &net.AddrError{Err: "not of the family of the socket", Addr: ip.String()}
	case w.is4:
		w.to4, w.to = syscall.SockaddrInet4{Port: port, Addr: ip.As4()}, &w.to4
	default:
		w.to6, w.to = syscall.SockaddrInet6{Port: port, Addr: ip.As16(), ZoneId: w.index(ip.Zone())}, &w.to6
	}
	return nil
}

// maxZones is how many names of interfaces are remembered.
const maxZones = 64

// index returns the interface of a zone, which is a number or a name. It is 0 if there is none.
func (w *writer) index(zone string) uint32 {
	index, known := w.zones[zone]
	if known || zone == "" {
		return index
	}
	if number, err := strconv.ParseUint(zone, 10, 32); err == nil {
		return uint32(number)
	}
	iface, err := net.InterfaceByName(zone)
	if err != nil {
		return 0
	}
	if w.zones == nil || len(w.zones) == maxZones {
		w.zones = make(map[string]uint32)
	}
	w.zones[zone] = uint32(iface.Index)
	return uint32(iface.Index)
}
