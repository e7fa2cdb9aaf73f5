package selkie

import (
	"context"
	"fmt"
	"log/slog"
)

// logEvent logs an event. Events about this node are rarer and more important.
func logEvent(log *slog.Logger, e Event) {
	if e.Kind != EventConflict && e.Kind != EventRejoined && !log.Enabled(context.Background(), slog.LevelInfo) {
		return // Building the attributes would slow down a mass join.
	}
	switch e.Kind {
	case EventSuspect, EventRefuted, EventUpdated, EventForgotten:
		log.Debug(e.Kind.String(), logAttrs(e.Member, "incarnation", e.Member.Incarnation)...)
	case EventDown:
		log.Info(e.Kind.String(), logAttrs(e.Member, "cause", *e.Member.Cause)...)
	case EventConflict:
		log.Warn("another node uses our address", "claimed", e.Old)
	case EventRejoined:
		log.Warn("this member was declared down, and rejoined", "generation", e.Member.ID.Generation())
	default:
		log.Info(e.Kind.String(), logAttrs(e.Member)...)
	}
}

// logLateDepartures logs the members that were down, and that a draft lists as left. They get no
// [EventLeft]. The protocol does not tell a removal from a departure that this node had missed.
func logLateDepartures(log *slog.Logger, before *view, d *draft) {
	for _, at := range d.changed {
		old, _ := before.find(at)
		current, _ := d.find(at)
		if old.State == Down && current.State == Left {
			// A removal can renew the identity, and then only the old record has the name.
			log.Info(EventLeft.String(), logAttrs(old, "cause", "it was removed, or left while it was listed as down")...)
		}
	}
}

// logAttrs returns the attributes of a line about a member, followed by more. It shortens a long
// name.
func logAttrs(m Member, more ...any) []any {
	attrs := []any{"member", m.Addr()}
	if name := m.Name(); name != "" {
		attrs = append(attrs, "name", fmt.Sprintf("%.80s", name))
	}
	return append(attrs, more...)
}
