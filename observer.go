package selkie

import (
	"context"
	"slices"

	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file keeps an agent that only observes from owning the keys of Go programs. The agent
// announces the weight 0 itself, so that members of all releases name the same owners.

// noteUseOfOwners tells the other members, once, that this program divides keys. It does not wait.
func (n *Node) noteUseOfOwners() {
	if n.usesOwners.Load() || n.usesOwners.Swap(true) {
		return
	}
	n.adapter.Go(func(context.Context) {
		_ = n.metadata.NoteUseOfOwners() // Without room for the tag, agents keep their keys.
	})
}

// leaveKeysToPrograms makes the node give up its keys while a program owns some and uses them. It
// returns when the context ends, or the node is closed.
func (n *Node) leaveKeysToPrograms(ctx context.Context) {
	seen := new(view.View)
	var pagesWithUsers []bool
	var isYielding bool
	for {
		replaced := n.members.Replaced()
		v := n.members.View()
		pagesWithUsers = view.MapPages(v, seen, pagesWithUsers, func(page []view.Member) bool {
			return slices.ContainsFunc(page, usesItsKeys)
		})
		seen = v
		if hasUsers := slices.Contains(pagesWithUsers, true); hasUsers != isYielding && n.metadata.YieldKeys(hasUsers) == nil {
			isYielding = hasUsers
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return
		}
	}
}

func usesItsKeys(m view.Member) bool {
	_, usesOwners := m.Tag(servicetag.UsesOwners)
	return usesOwners && !m.Self && m.State.Active() && m.Metadata.Weight() > 0
}
