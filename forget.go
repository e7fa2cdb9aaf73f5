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
	return n.try(func() error { return n.publisher.forget(id) })
}

func (p *publisher) forget(id ID) error {
	before := p.members.view()
	switch m, ok := before.find(id.Addr()); {
	case !ok || m.ID != id || m.Self:
		return fmt.Errorf("selkie: %v is no other member", id.Addr())
	case m.State.Active():
		return fmt.Errorf("selkie: %v is %v: only a member that is down or has left can be forgotten", id.Addr(), m.State)
	}
	p.forgotten[id.Addr()] = id
	d := before.edit()
	d.remove(id.Addr())
	events := d.complete(before, nil, time.Now())
	p.members.publish(d.done(), events)
	p.log.Info("forgotten", "member", id.Addr())
	return nil
}

// isHidden reports whether the record at an address is kept out of the view. The loop calls it.
func (p *publisher) isHidden(at swim.Addr) bool {
	_, forgotten := p.forgotten[at]
	return forgotten || p.arrivals.holds(at)
}

// pruneForgotten keeps only the identities that the core has records of, which bounds their number.
func (p *publisher) pruneForgotten() {
	maps.DeleteFunc(p.forgotten, func(at swim.Addr, id ID) bool {
		m, _ := p.core.Member(at)
		return m.ID != id
	})
}
