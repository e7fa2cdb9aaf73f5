// Package socktable reads the kernel's tables of sockets on macOS, FreeBSD and Windows.
//
// These systems hand out only whole tables, so the cost of [Read] grows with the number of the
// machine's sockets. Linux is not read here, because it answers narrower questions. The parsers
// compile on every system, so that all of them are tested everywhere.
package socktable

import (
	"errors"
	"net/netip"
)

// A Protocol selects a table.
type Protocol uint8

// Each of these protocols has a table, which covers both versions of IP.
const (
	TCP Protocol = iota
	UDP
)

// A Socket is a row of a table. Its addresses have no zone, and are never mapped addresses of IPv4.
type Socket struct {
	Local netip.AddrPort
	// Remote is zero if the socket is not connected. On Windows, it is zero for all UDP sockets.
	Remote netip.AddrPort
	// IsListening says that a TCP socket accepts connections.
	IsListening bool
	// IsV6Only says that a socket of IPv6 is known not to serve IPv4. Windows does not tell.
	IsV6Only bool
	// Process is the ID of the process that has used the socket last. It is read only on macOS.
	Process uint32
}

// Serves reports whether a socket that is bound to one address gets what is sent to an address of
// its machine.
func Serves(bound netip.Addr, isV6Only bool, to netip.Addr) bool {
	switch bound {
	case netip.IPv4Unspecified():
		return to.Is4()
	case netip.IPv6Unspecified():
		return to.Is6() || !isV6Only
	}
	return bound == to
}

// ErrHidden means that the tables have only the sockets of this process.
var ErrHidden = errors.New("macOS hides the sockets of other processes from this program")

// errLayout means that a table cannot be parsed.
var errLayout = errors.New("the table of sockets has an unknown layout")
