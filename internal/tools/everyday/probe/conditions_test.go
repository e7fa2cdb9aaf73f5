package probe

import (
	"fmt"
	"time"
)

const ms = time.Millisecond

// A network is the surroundings of a cluster.
type network struct {
	zones int
	// roundTrip is that between two zones, or between any two members if there is only one zone.
	roundTrip time.Duration
	loss      int // in percent, in each direction
	isTLS     bool
}

// nearRoundTrip is the round trip within one of several zones.
const nearRoundTrip = ms

var (
	sizes    = []int{5, 50, 200}
	networks = []network{
		{zones: 1, roundTrip: ms},
		{zones: 1, roundTrip: 100 * ms},
		{zones: 3, roundTrip: 2 * ms},
		{zones: 3, roundTrip: 30 * ms},
		{zones: 3, roundTrip: 100 * ms},
		{zones: 3, roundTrip: 150 * ms},
		{zones: 1, roundTrip: ms, loss: 5},
		{zones: 3, roundTrip: 30 * ms, loss: 1},
		{zones: 3, roundTrip: 30 * ms, loss: 5},
		{zones: 3, roundTrip: 150 * ms, loss: 5},
		{zones: 1, roundTrip: ms, isTLS: true},
		{zones: 3, roundTrip: 150 * ms, isTLS: true},
		{zones: 3, roundTrip: 30 * ms, loss: 1, isTLS: true},
	}
)

func (n network) String() string {
	transport, zones := "UDP", "1 zone"
	if n.isTLS {
		transport = "TLS"
	}
	if n.zones > 1 {
		zones = fmt.Sprint(n.zones, " zones")
	}
	text := fmt.Sprintf("%s, %s, %d ms", transport, zones, n.roundTrip/ms)
	if n.loss > 0 {
		text += fmt.Sprintf(", %d %% loss", n.loss)
	}
	return text
}

// localRoundTrip returns the round trip between two members of one zone.
func (n network) localRoundTrip() time.Duration {
	if n.zones == 1 {
		return n.roundTrip
	}
	return nearRoundTrip
}

// isPlain reports whether the network is one for which the bounds hold: UDP without loss, and 1 ms
// within a zone.
func (n network) isPlain() bool {
	return !n.isTLS && n.loss == 0 && n.localRoundTrip() == nearRoundTrip
}
