package api

import "slices"

// The kinds of events that are not about members. Only agents have them.
const (
	KindMessage   = "message"
	KindBroadcast = "broadcast"
)

// IsDetail reports whether events of a kind are frequent, and say nothing about who comes or goes.
func IsDetail(kind string) bool {
	return slices.Contains([]string{"suspect", "refuted", "updated", "forgotten", KindMessage, KindBroadcast}, kind)
}
