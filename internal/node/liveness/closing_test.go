package liveness

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
)

// Rule 11.2.
func TestOnlyWhatTheEndOfAProcessCausesCountsAsClosed(t *testing.T) {
	for _, test := range []struct {
		goos string
		err  error
		want bool
	}{
		{"linux", link.ErrClosedByPeer, true},
		{"linux", syscall.ECONNRESET, false},
		{"linux", syscall.ETIMEDOUT, false},
		{"linux", syscall.EHOSTUNREACH, false},
		{"linux", net.ErrClosed, false},
		{"linux", nil, false},
		{"windows", link.ErrClosedByPeer, true},
		{"windows", syscall.ECONNRESET, true},
		{"windows", syscall.ETIMEDOUT, false},
	} {
		system := peerSystemOf(holdBody(test.goos))
		assert.Equal(t, fmt.Sprint(test.err, " from ", test.goos), system.hasClosed(test.err), test.want)
	}
}
