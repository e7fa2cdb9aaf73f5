//go:build !linux

package sockowner

import (
	"net/netip"

	"github.com/selkie-go/selkie/internal/socktable"
)

// A Kernel answers questions about the sockets of this machine. Its methods may be called
// concurrently. They may have to read a table, and TCP may wait for its turn to do so.
type Kernel struct{ *tables }

// Open returns the kernel, if it gives the right answers about sockets at a loopback address. The
// error is [errors.ErrUnsupported] on a system that is never asked.
func Open(loopback netip.Addr) (*Kernel, error) {
	self, err := currentUser()
	if err != nil {
		return nil, err
	}
	t := newTables(socktable.Read, self.ownerOf, self.uid())
	if err := t.selfTest(loopback); err != nil {
		return nil, err
	}
	return &Kernel{t}, nil
}
