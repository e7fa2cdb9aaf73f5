package selkie

import (
	"fmt"
	"maps"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Forget removes a member that is down or has left from [Node.Members], with an [EventForgotten]. It
// fails for any other member. The member is listed again if it returns.
//
// Only the list of this node changes, until the node is closed. The protocol keeps its record until
// [swim.Config.ForgetAfter], so that old gossip cannot bring the member back. [Node.Stats] counts
// that record.
func (n *Node) Forget(id ID) error {
	return n.try(func() error {
		before := n.members.view()
		switch m, ok := before.find(id.Addr()); {
		case !ok || m.ID != id || m.Self:
			return fmt.Errorf("selkie: %v is no other member", id.Addr())
		case m.State.Active():
			return fmt.Errorf("selkie: %v is %v: only a member that is down or has left can be forgotten", id.Addr(), m.State)
		}
		n.members.forgotten[id.Addr()] = id
		d := before.edit()
		d.remove(id.Addr())
		events := d.complete(before, nil, time.Now())
		n.members.publish(d.done(), events)
		n.log.Info("forgotten", "member", id.Addr())
		return nil
	})
}

// isHidden reports whether the record at an address is kept out of the view. The loop calls it.
func (n *Node) isHidden(at swim.Addr) bool {
	_, forgotten := n.members.forgotten[at]
	return forgotten || n.arrivals.holds(at)
}

// pruneForgotten keeps only the identities that the core has records of, which bounds their number.
func (n *Node) pruneForgotten() {
	maps.DeleteFunc(n.members.forgotten, func(at swim.Addr, id ID) bool {
		m, ok := n.core.Member(at)
		return !ok || m.ID != id
	})
}
