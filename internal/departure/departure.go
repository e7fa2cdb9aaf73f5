// Package departure describes since when and why a member is down or has left, in the form in which
// a node passes that on: to its next process through the saved state, and to a member that starts
// later.
package departure

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An Account says since when and why a member is down or has left.
type Account struct {
	ID    swim.ID
	State swim.State
	Since time.Time
	// BeganEarlier says that the member may have been in this state long before Since.
	BeganEarlier bool
	// NeverMet says that the node knows the member only from others, and only as down. It holds for
	// one node, so it is saved, but not sent.
	NeverMet bool
	// Evidence is nil if the cause is not known.
	Evidence *Evidence
}

// Evidence is what led to a departure.
type Evidence struct {
	Proof     swim.Proof
	Accusers  []swim.ID // The first accuser comes first.
	Confirmed int       // This many further members have suspected the member.
	Gossiped  bool
	LastHeard time.Time
}
