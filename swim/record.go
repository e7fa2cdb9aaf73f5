package swim

// A record is what we know about one member. With the ready-made [ID] it takes 64 bytes
// without padding, which is one cache line, and holds no pointer, so that the garbage
// collector never looks into a roster. What is rarely read is in [times]. Rule 1.1.
type record[ID any] struct {
	id        ID
	inc       Incarnation
	meta      uint64
	suspicion uint32 // 0, or its number in Core.suspicions
	pos       uint32 // its index in the order that it is in
	queued    uint32 // its place in the backlog, if it is there
	state     State
	priority  priority // its priority in the backlog, if it is there
	flags     recordFlags
}

// times holds what is rarely read of a member.
type times struct {
	heard Instant // when a packet from it last reached us
	until Instant // when it is forgotten, if it is gone
	hash  uint64  // what it adds to our digest; 0 if it is not in it
}

// recordFlags are facts about a record.
type recordFlags uint16

const (
	isKnown       recordFlags = 1 << iota // the slot is in use
	inActive                              // in the roster's order active
	inLost                                // in the roster's order lost
	isVerified                            // it answered us, so its address is right
	isUnconfirmed                         // down for our owner, a suspect for all others
	isBehind                              // its header said less of it than we know
	wasReached                            // an earlier life there answered us, or our owner named it
	isOpen                                // its port took a connection, perhaps of an earlier life
	wasDialled                            // we tested its port
	wasListed                             // it was alive at a census (rule 12.5)
	isEstablished                         // and at a later one, or it has taken our connection
	isDoubted                             // we only remember it from before an absence (rule 13.1)
	wasDoubted                            // it was active when our owner last doubted all members (rule 13.4)

	inOrder = inActive | inLost
)

func (r *record[ID]) isActive() bool      { return r.flags&inActive != 0 }
func (r *record[ID]) isLost() bool        { return r.flags&inLost != 0 }
func (r *record[ID]) isUnconfirmed() bool { return r.flags&isUnconfirmed != 0 }
func (r *record[ID]) isVerified() bool    { return r.flags&isVerified != 0 }

// isReached reports whether the address of a member is known to be real: a member there
// has answered us, or our owner named it.
func (r *record[ID]) isReached() bool { return r.flags&(isVerified|wasReached) != 0 }

// member returns the record in the form that the owner gets.
func (r *record[ID]) member() Member[ID] {
	return Member[ID]{ID: r.id, Incarnation: r.inc, State: r.state, Metadata: r.meta}
}

// ownerView returns a record as the owner was told of it.
func (r *record[ID]) ownerView() Member[ID] {
	m := r.member()
	if r.isUnconfirmed() {
		m.State = Down
	}
	return m
}
