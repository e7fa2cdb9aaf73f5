package sim

import (
	"fmt"

	"github.com/selkie-go/selkie/swim"
)

// ownerName returns an identity as the store names it.
func ownerName(id ID) string { return string(appendID(nil, id)) }

// metadataOf returns the tags that a member has at the version of a record.
func metadataOf(m swim.Member[ID]) string {
	if m.Metadata == 0 {
		return ""
	}
	return fmt.Sprintf("tags %d of %v", m.Metadata, m.ID)
}

// notified tells the store which version of a member's metadata to expect. Members
// without a handler have none.
func (o *owner) notified(note *swim.Notification[ID]) {
	switch m, nodes := note.Member, o.n.world.nodes; note.Kind {
	case swim.NotifyDown:
		o.names.Expect(ownerName(m.ID), 0)
	case swim.NotifyRename:
		o.names.Forget(ownerName(note.Old))
		fallthrough
	case swim.NotifyUp, swim.NotifyUpdated:
		if m.ID.Node >= uint32(len(nodes)) || nodes[m.ID.Node].Handler != nil {
			o.names.Expect(ownerName(m.ID), m.Metadata)
		}
	}
}

// received asks for missing metadata after a packet. A real node also has a timer for that.
func (o *owner) received(packet []byte) {
	if o.names.NumMissing() == 0 {
		return
	}
	var p swim.Packet[ID]
	if o.n.world.codec.Codec.Parse(packet, &p) != nil {
		return
	}
	if m, _ := o.n.core.Member(p.Header.Src.Node); m.ID != p.Header.Src || !m.Active() {
		return
	}
	o.names.Heard(ownerName(p.Header.Src))
	if member, wait := o.names.Due(o.now()); wait <= 0 {
		want := o.names.Want(o.now(), o.n.core.MaxPayload())
		to, _, _ := parseID([]byte(member)) // ownerName wrote it
		o.n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SendState(to, want, rt) })
	}
}

// checkMetadata checks L15: each healed node gets the latest metadata of all others. After lies it may be
// false, but none is missing.
func (r *PlanRun) checkMetadata(live []*Node) bool {
	w, p := r.World, &r.promises
	if !p.holds("L15") {
		return true
	}
	lacking := func() string {
		for _, n := range live {
			for _, m := range live {
				if m == n || n.owner == nil || m.owner == nil || w.reporter.of(m).reused {
					continue
				}
				want, got := metadataOf(m.core.Self()), n.owner.names.Get(ownerName(m.core.Self().ID))
				if got != want && (r.plan.honest() || got == "") {
					return fmt.Sprintf("%d has %q, not %q", n.number, got, want)
				}
			}
		}
		return ""
	}
	return r.await("L15", live[0], lacking)
}
