package selkiehttp

import (
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestLoadForgetsEndpointsThatHaveGone(t *testing.T) {
	var l load
	for port := range uint16(3 * maxFailed) {
		at := netip.AddrPortFrom(netip.IPv6Loopback(), port)
		l.begin(at)
		l.end(at, true)
	}
	assert.Equal(t, "counts", len(l.unanswered), 0)
	assert.AtMost(t, "failures", len(l.failed), maxFailed)
}
