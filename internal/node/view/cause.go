package view

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/swim"
)

// A Cause says why a member is suspected, down or gone. It never changes once a view has it.
// selkie.Cause documents the fields.
type Cause struct {
	State     swim.State
	Proof     swim.Proof
	Accuser   swim.ID
	Confirmed int
	Gossiped  bool
	LastHeard time.Time
	Others    [swim.MaxAccusers - 1]swim.ID
	Probe     liveness.FailedProbe

	// IsInherited says that the cause comes from the saved state, or from another member's account.
	IsInherited bool
	// Public is the *selkie.Cause with the same content. The publisher makes it once, so that all
	// conversions of a member are equal, and allocate nothing.
	Public any
}
