//go:build !linux

package ports

import (
	"errors"
	"net/netip"
)

// Sockets implements [System].
//
// TODO: Ask macOS and the BSDs with sysctl, and Windows with GetExtendedTcpTable.
func (Kernel) Sockets(map[uint16]bool) (Table, error) { return nil, errors.ErrUnsupported }

// isLocal reports whether an address is known to be one of this machine.
func isLocal(netip.Addr) bool { return false }
