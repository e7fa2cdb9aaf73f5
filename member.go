package selkie

import (
	"fmt"
	"iter"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// An ID is the identity of a member: the address where it is reached, and a generation that
// grows with each start at that address.
type ID = swim.ID

// A State is what we believe about a member.
type State = swim.State

// The states of a member.
const (
	Alive   = swim.Alive   // it answers
	Suspect = swim.Suspect // it does not answer, and may still refute the suspicion
	Down    = swim.Down    // it was declared dead
	Left    = swim.Left    // it announced that it leaves
)

// A Member is what we know of one member at one moment. It is a value that never changes.
type Member struct {
	ID ID
	// Incarnation counts the suspicions that the member has refuted.
	Incarnation uint64
	State       State
	// Self reports whether the member is this node.
	Self bool
	// BeganEarlier reports that a member may have been down or left long before Since, because
	// neither this node nor a member that it has asked saw that happen.
	BeganEarlier bool
	// NeverMet reports that a member was already down when this node joined, so that the node knows
	// it only from others. [Node.Sync] and [Node.Leave] do not count such a member as missing.
	NeverMet bool
	// Since is when we learnt that this identity is in this state. For a member that was down or
	// had left before this node started, it is the time from the saved state or from another
	// member, if those have it.
	Since time.Time
	// Cause is why the member is suspect or down, or that it left. It is nil if that is not known.
	Cause *Cause

	metadata metadata.Encoded // empty if there is none
}

// Addr returns where the member is reached. At most one member has an address.
func (m Member) Addr() netip.AddrPort { return m.ID.Addr().AddrPort() }

// Gone reports whether the process of the member is proven gone: its machine has refused a
// connection of this node. That is known within milliseconds of a crash, while the member is still
// a suspect for [swim.Config.RestartGrace]. If the suspicion came first, there is a second
// [EventSuspect]. A member behind a proxy whose port was closed for a moment refutes the suspicion.
func (m Member) Gone() bool {
	return m.Cause != nil && !m.Cause.isInherited && view.ProvesGone(m.State, m.Cause.Proof)
}

// String returns the address and the state.
func (m Member) String() string { return fmt.Sprintf("%v %v", m.Addr(), m.State) }

// Name returns the name from the [Config] of the member. It is empty if there is none.
//
// A member is listed when its name and tags are known. If that takes more than three seconds, it is
// listed without them, and an [EventUpdated] follows. The limit is one second for a member whose
// [Node.Send] or [Node.Request] is waiting, or that was restored from [Config.DataDir]. A call of
// [Node.Join] that runs out of time sets that limit too, and lists its seed at once.
func (m Member) Name() string { return m.metadata.Name() }

// Tag returns the value of one tag of the member. The time it takes grows with the number of tags.
func (m Member) Tag(key string) (value string, ok bool) { return m.metadata.Tag(key) }

// Tags returns the tags of the member, sorted by key.
func (m Member) Tags() iter.Seq2[string, string] { return m.metadata.Tags() }

// publicMember converts a record of the view. It must stay small enough to be inlined, so that a
// range over the members copies each of them only once.
func publicMember(r *view.Member) Member {
	var cause *Cause
	if r.Cause != nil {
		cause, _ = r.Cause.Public.(*Cause)
	}
	return Member{
		ID: r.ID, Incarnation: r.Incarnation, State: r.State, Self: r.Self,
		BeganEarlier: r.BeganEarlier, NeverMet: r.NeverMet, Since: r.Since, Cause: cause, metadata: r.Metadata,
	}
}

// record is the reverse of publicMember.
func (m Member) record() view.Member {
	return view.Member{
		ID: m.ID, Incarnation: m.Incarnation, State: m.State, Self: m.Self,
		BeganEarlier: m.BeganEarlier, NeverMet: m.NeverMet, Since: m.Since, Cause: m.Cause.record(), Metadata: m.metadata,
	}
}
