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

// logAttrs returns the attributes of a line about a member, followed by more. It shortens a long
// name.
func logAttrs(m Member, more ...any) []any {
	attrs := []any{"member", m.Addr()}
	if name := m.Name(); name != "" {
		attrs = append(attrs, "name", fmt.Sprintf("%.80s", name))
	}
	return append(attrs, more...)
}
