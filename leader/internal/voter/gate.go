package voter

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// newGroupWait outlasts every lease that another group can have granted.
const newGroupWait = wire.MaxTTL

// A gate keeps a group from granting while leases of another group may be valid.
type gate struct {
	group wire.GroupID
	now   func() time.Time
	// The latest times at which a predecessor of the group, and a group unrelated to it, may have
	// granted a lease.
	predecessor, rival time.Time
}

// newGate assumes that there was a predecessor until now, because wiped voters cannot know that
// there was none.
func newGate(group wire.GroupID, now func() time.Time) *gate {
	return &gate{group: group, now: now, predecessor: now()}
}

func (g *gate) observe(view *roster.View) {
	if slices.ContainsFunc(view.Groups, func(group wire.GroupID) bool { return group != g.group }) {
		g.rival = g.now()
	}
	if slices.ContainsFunc(view.Peers, func(p roster.Peer) bool { return p.TakesPart() && p.Tag.Group != 0 && p.Tag.Group != g.group }) {
		g.predecessor = g.now()
	}
}

// wait returns for how long the group must not grant or renew, and why. Once the group has opened,
// its predecessors no longer count.
func (g *gate) wait(isOpen bool) (time.Duration, wire.Pause) {
	left := func(since time.Time) time.Duration { return newGroupWait - min(newGroupWait, g.now().Sub(since)) }
	switch {
	case left(g.rival) > 0:
		return left(g.rival), wire.PauseMet
	case !isOpen:
		return left(g.predecessor), wire.PauseNew
	}
	return 0, ""
}
