package insight

import (
	"net/netip"
	"time"
)

// A Knowledge says how far the member list of a node can be trusted.
type Knowledge uint8

// A node knows its cluster in the first two cases.
const (
	Full    Knowledge = iota
	CutOff            // the node is not ready, because it cannot talk to the others
	Partial           // the node is ready, but has not found its cluster, and can answer only for what it has
	Copying           // the node is still copying the maps, but already has the members and their tags
	None              // the node is still joining, has left or is closed
)

// IsIncomplete reports whether the node can answer only for what it has.
func (k Knowledge) IsIncomplete() bool { return k == Partial || k == Copying }

// A Report says what a node knows about its own view at one moment.
type Report struct {
	Knowledge Knowledge
	// Why says why the node does not know its cluster. It is nil if it does.
	Why error
	// LacksMaps says that the node is waiting for the maps of its cluster, or has copied only a
	// part of them.
	LacksMaps bool
	// AwaitsList says that the node has copied the maps, and waits for the member list. That usually
	// takes one round trip.
	AwaitsList bool
	// MayLackEntries says that the node must not deny a key: it lacks the maps, or has not found
	// its cluster. That stays so if it leaves or is closed meanwhile.
	MayLackEntries bool
	// HasSavedMaps says that the node loaded entries of maps from its disk when it started.
	HasSavedMaps bool
	// LacksFailures says that no member has been able to tell the node which members went down
	// before it started.
	LacksFailures bool
	// HasAnswer says that some member has answered since the node started.
	HasAnswer bool
	// IsAboutToKnow says that the node is ready, and will know its cluster soon: it only waits for
	// a possible call, or catches up with a member that it has just met.
	IsAboutToKnow bool
	// MayBeFirst says that the node is about to know, has no seeds and has met nobody. It is the
	// first member of a cluster, unless one that it had before a restart calls.
	MayBeFirst bool
	// Heard is when the latest packet of a member came, or zero. It is exact to one period.
	Heard time.Time
	// Period is the time between two probes.
	Period time.Duration
	// Refused has the addresses whose packets the node refuses because of their configuration.
	Refused []netip.AddrPort
}
