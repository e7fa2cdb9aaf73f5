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

func TestAnUnprotectedSocketIsRefusedOrGetsTheKeyOfItsUser(t *testing.T) {
	const outside, loopback = "192.0.2.1:7946", "127.0.0.1:7946"
	for name, test := range map[string]struct {
		cfg                 Config
		transport           insight.Transport
		isRefused, needsKey bool
	}{
		"no key":                  {Config{}, socket{outside}, true, false},
		"foca's wire":             {Config{IsForeign: true}, socket{outside}, true, false},
		"a key":                   {Config{HasKeys: true}, socket{outside}, false, false},
		"insecure":                {Config{Insecure: true}, socket{outside}, false, false},
		"in memory":               {Config{}, inMemory(outside), false, false},
		"loopback":                {Config{}, socket{loopback}, false, true},
		"loopback in memory":      {Config{}, inMemory(loopback), false, false},
		"a key on loopback":       {Config{HasKeys: true}, socket{loopback}, false, false},
		"insecure on loopback":    {Config{Insecure: true}, socket{loopback}, false, false},
		"foca's wire on loopback": {Config{IsForeign: true}, socket{loopback}, true, false},
		"foca's wire, insecure":   {Config{IsForeign: true, Insecure: true}, socket{loopback}, false, false},
	} {
		err := test.cfg.Check(test.transport)
		assert.Equal(t, name+" is refused", err != nil, test.isRefused)
		assert.Equal(t, name+" needs a key", err == nil && test.cfg.NeedsUserKey(test.transport), test.needsKey)
	}
}
