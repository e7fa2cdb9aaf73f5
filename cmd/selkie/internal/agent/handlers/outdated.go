package handlers

import (
	"encoding/json"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/server"
)

// isOutdated reports whether an event about a member contradicts what a node knows now. Its retry
// could undo a later event, which another handler may have had.
func isOutdated(node *selkie.Node, e server.Event) bool {
	var event client.Event
	if json.Unmarshal(e.Data, &event) != nil {
		return true
	}
	then := event.Member
	now, isListed := node.Member(then.Addr())
	isActive := isListed && now.State.Active()
	switch {
	case then.State == selkie.Suspect:
		return !isListed || now.State != selkie.Suspect
	case then.State.Active():
		return !isActive
	}
	successor, hasMoved := node.MovedTo(now)
	return isActive || (hasMoved && successor.State.Active())
}
