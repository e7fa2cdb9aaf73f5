//go:build !linux

package sockowner

import (
	"errors"
	"net/netip"
)

// A Kernel answers questions about sockets. This system has none.
type Kernel struct{}

// Open returns [errors.ErrUnsupported].
func Open() (*Kernel, error) { return nil, errors.ErrUnsupported }

// UDP returns [errors.ErrUnsupported].
func (*Kernel) UDP(_, _ netip.AddrPort) (UID, error) { return 0, errors.ErrUnsupported }

// TCP returns [errors.ErrUnsupported].
func (*Kernel) TCP(_, _ netip.AddrPort) (UID, error) { return 0, errors.ErrUnsupported }

// Close does nothing.
func (*Kernel) Close() error { return nil }
