package storage

import (
	"slices"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/swim"
)

// Restore hands a saved state to a new core.
func Restore(l *loop.Loop, saved *statefile.State) {
	core, out := l.Core(), l.Outbox()
	self := core.Self().ID.Addr()
	if err := core.Apply(slices.Values(saved.Records(self)), false, out); err != nil {
		l.Log().Warn("some saved members were not restored", "error", err)
	}
	if saved.HasLeft() && !l.Wire().Foreign() {
		// Members that stopped before us, or with us, still have our former address as alive.
		if departure, ok := saved.Departure(self); ok {
			l.LogDropped(core.Apply(slices.Values([]swim.Update[swim.ID]{departure}), true, out))
		}
	}
	l.Log().Info("restored", "members", len(saved.Members))
}
