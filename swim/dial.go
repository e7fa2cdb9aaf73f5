package swim

// A Dialled is the result of a connection that [Runtime.Dial] asked for.
//
// The kernel of another machine says more than silence. It refuses a connection to a
// process that is gone, and accepts one for a process that is paused.
type Dialled uint8

// The results. Without a result nothing is reported.
const (
	// DialAccepted: a process listens at the port.
	DialAccepted Dialled = iota + 1
	// DialRefused: the machine answers, and no process listens at the port.
	DialRefused
	// DialClosed follows DialRefused: the machine refuses datagrams too, so no notice can reach a process.
	DialClosed
)

// String returns the result in one lower-case word.
func (d Dialled) String() string {
	switch d {
	case DialAccepted:
		return "accepted"
	case DialRefused:
		return "refused"
	case DialClosed:
		return "closed"
	default:
		return "silent"
	}
}

// dial tests the port of a member, if its address is known to be real: others may name
// any address.
func (e *env[ID]) dial(r *record[ID]) {
	if e.cfg.LongestPause != Off && r.isReached() {
		e.rt.Dial(r.id)
	}
}

// trustsRefusalOf reports whether a refusal alone shows that the process of a member is gone. That
// needs a port that was open to us before. Where packets go to the same port, an answer shows that.
//
// A member that holds streams has better evidence, and trusts no refusal alone: a firewall can
// begin to refuse at any time, but only a process that ends closes its streams. Rule 3.7.
//
// So a process that is killed without a stream, as in the few round trips after its join, is found
// only as fast as a dead machine. The driver should open the stream of [Core.Held] without delay.
func (e *env[ID]) trustsRefusalOf(r *record[ID]) bool {
	return !e.holdsStreams() && (r.flags&isOpen != 0 || e.limits.Datagrams && r.isVerified())
}

// testPort dials a member that answers, once. A later refusal means something only if
// the port was open before: a firewall may refuse all connections. Rule 3.7.
func (d *detector[ID, Addr]) testPort(r *record[ID]) {
	isNeeded := !d.cfg.IgnoreRefusals && !d.holdsStreams()
	if r.flags&(isOpen|wasDialled) == 0 && !d.limits.Datagrams && isNeeded {
		r.flags |= wasDialled
		d.dial(r)
	}
}

// handleAccepted notes that the port of a member took a connection.
func (d *detector[ID, Addr]) handleAccepted(r *record[ID]) {
	r.flags |= isOpen
	if d.probe.target == r.id {
		d.probe.portAccepted = true
	}
}

// handleRefused accuses a member whose machine refuses connections, and reports whether it does.
// That counts if we trust a refusal alone, if another member says the same, or if the caller has a
// reason of its own. Rules 3.7 and 4.5.
func (d *detector[ID, Addr]) handleRefused(slot uint32, r *record[ID], hasReason bool) bool {
	counts := !d.cfg.IgnoreRefusals && d.self.isActive() && !d.self.isDeclaredDead() && (hasReason || d.trustsRefusalOf(r) || d.suspicions.wasDialled(r))
	if counts {
		d.merger.suspectWithProof(slot, r, ProofRefused)
	}
	return counts
}

// handleClosed accuses a member whose machine refuses both connections and datagrams, if its
// refusal counts. Rule 11.3.
func (d *detector[ID, Addr]) handleClosed(slot uint32, r *record[ID], hasReason bool) {
	if !d.watchesStreams() || !d.handleRefused(slot, r, hasReason) {
		return
	}
	d.suspicions.noteClosed(r)
	if s := d.suspicions.at(r.suspicion); s.n == verdictAccusers {
		if first, active := d.members.activeSlot(s.by[0]); active {
			d.sender.gossipWith(first, withUpdates) // it waits for a second accuser, and gossip may miss it
		}
	}
}
