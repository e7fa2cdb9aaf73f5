package exposure

import (
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/transport/udp"
)

// inMemory is a transport that has only an address.
type inMemory string

func (m inMemory) LocalAddr() netip.AddrPort { return netip.MustParseAddrPort(string(m)) }

func (inMemory) Close() error { return nil }

// socket passes for a UDP socket, but opens none.
type socket struct{ inMemory }

func (socket) Stats() udp.Stats { return udp.Stats{} }

func TestOnlyAnUnprotectedSocketBeyondLoopbackIsRefused(t *testing.T) {
	const outside = "192.0.2.1:7946"
	for name, test := range map[string]struct {
		cfg       Config
		transport insight.Transport
		isRefused bool
	}{
		"no key":      {Config{}, socket{outside}, true},
		"foca's wire": {Config{IsForeign: true}, socket{outside}, true},
		"a key":       {Config{HasKeys: true}, socket{outside}, false},
		"insecure":    {Config{Insecure: true}, socket{outside}, false},
		"loopback":    {Config{}, socket{"127.0.0.1:7946"}, false},
		"in memory":   {Config{}, inMemory(outside), false},
	} {
		err := test.cfg.Check(test.transport)
		assert.Equal(t, name, err != nil, test.isRefused)
	}
}
