package publisher

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// logEvent logs an event. Events about this node are rarer and more important.
func logEvent(log *slog.Logger, e view.Event) {
	if e.Kind != view.EventConflict && e.Kind != view.EventRejoined && !log.Enabled(context.Background(), slog.LevelInfo) {
		return // Building the attributes would slow down a mass join.
	}
	switch e.Kind {
	case view.EventSuspect, view.EventRefuted, view.EventUpdated, view.EventForgotten:
		log.Debug(e.Kind.String(), LogAttrs(e.Member, "incarnation", e.Member.Incarnation)...)
	case view.EventDown:
		log.Info(e.Kind.String(), LogAttrs(e.Member, "cause", e.Member.Cause.Public)...)
	case view.EventConflict:
		log.Warn("another node uses our address", "claimed", e.Old)
	case view.EventRejoined:
		log.Warn("this member was declared down, and rejoined", "generation", e.Member.ID.Generation())
	default:
		log.Info(e.Kind.String(), LogAttrs(e.Member)...)
	}
}

// logLateDepartures logs the members that were down, and that a draft lists as left. They get no
// [view.EventLeft]. The protocol does not tell a removal from a departure that this node had missed.
func logLateDepartures(log *slog.Logger, before *view.View, d draft) {
	for _, at := range d.Changed() {
		old, _ := before.Find(at)
		current, _ := d.Find(at)
		if old.State == swim.Down && current.State == swim.Left {
			// A removal can renew the identity, and then only the old record has the name.
			log.Info(view.EventLeft.String(), LogAttrs(old, "cause", "it was removed, or left while it was listed as down")...)
		}
	}
}

// LogAttrs returns the attributes of a line about a member, followed by more. It shortens a long
// name.
func LogAttrs(m view.Member, more ...any) []any {
	attrs := []any{"member", m.Addr()}
	if name := m.Name(); name != "" {
		attrs = append(attrs, "name", fmt.Sprintf("%.80s", name))
	}
	return append(attrs, more...)
}
