package joining

import "github.com/selkie-go/selkie/swim"

// earlyMembers finds out whether a node has the members and their tags while it still copies the
// maps, so that it can already resolve services (rule J11). It changes no stage.
type earlyMembers struct {
	// isCopying says that a long copy has begun from a member whose maps count.
	isCopying bool
	// areKnown stays true, so that a member which joins later does not interrupt the answers.
	areKnown bool
}

// NoteLongCopy records that a copy of the maps goes on after its first batch.
func (m *Machine) NoteLongCopy(c Copy, now swim.Instant) {
	if m.Standing().Stage == AwaitingMaps && m.counts(c, now) {
		m.early.isCopying = true
		m.members.useSource(c.From)
	}
}

func (m *Machine) followEarlyMembers(now swim.Instant) {
	if m.Standing().Stage == Joined {
		m.early = earlyMembers{}
		return
	}
	if !m.early.isCopying {
		return
	}
	if !m.members.hasList {
		m.askIfDue(false, now)
	} else if !m.cfg.Metadata.LacksAny() {
		m.early.areKnown = true
	}
}

// HasMembersEarly reports whether the node has not joined yet, but has the member list of a member
// that has, and all names and tags.
func (m *Machine) HasMembersEarly() bool { return m.early.areKnown }
