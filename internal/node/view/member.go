package view

import (
	"fmt"
	"iter"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

// A Member is the record of one member at one moment. It never changes. The root package converts
// it to selkie.Member, which documents the fields.
type Member struct {
	ID           swim.ID
	Incarnation  uint64
	State        swim.State
	Self         bool
	BeganEarlier bool
	NeverMet     bool
	Since        time.Time
	Cause        *Cause
	Metadata     metadata.Encoded // It is empty if there is none.
}

// Addr returns where the member is reached.
func (m Member) Addr() netip.AddrPort { return m.ID.Addr().AddrPort() }

// String returns the address and the state.
func (m Member) String() string { return fmt.Sprintf("%v %v", m.Addr(), m.State) }

// Name returns the name of the member, which may be empty.
func (m Member) Name() string { return m.Metadata.Name() }

// Tag returns the value of one tag of the member.
func (m Member) Tag(key string) (value string, ok bool) { return m.Metadata.Tag(key) }

// Tags returns the tags of the member, sorted by key.
func (m Member) Tags() iter.Seq2[string, string] { return m.Metadata.Tags() }

// IsPeer reports whether m is an active member other than this node.
func (m Member) IsPeer() bool { return m.State.Active() && !m.Self }

// Gone reports whether this process has proof that the process of the member is gone.
func (m Member) Gone() bool { return m.SawCause() && ProvesGone(m.State, m.Cause.Proof) }

// ProvesGone reports whether a proof that this process has seen shows that the process of a member
// in the given state is gone.
func ProvesGone(state swim.State, proof swim.Proof) bool {
	return (state == swim.Suspect || state == swim.Down) && proof == swim.ProofRefused
}

// Same reports whether two records are equal, apart from Since.
func (m Member) Same(o Member) bool {
	m.Since = o.Since
	return m == o
}

// SawCause reports whether this process has seen the member enter its state. Only then does the
// cause say something about this node's own network.
func (m Member) SawCause() bool { return m.Cause != nil && !m.Cause.IsInherited }

// FellSilent reports whether this node has seen a member go down, without proof that its process is
// gone.
func (m Member) FellSilent() bool {
	if m.State != swim.Down || !m.SawCause() || m.Gone() {
		return false
	}
	// After an absence, the node may only have been told that the member went down meanwhile.
	isHearsay := m.Cause.Gossiped && m.Cause.Accuser == (swim.ID{})
	return !isHearsay
}
