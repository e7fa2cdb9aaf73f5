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

// wasOpen reports whether the port of a member was ever open to us. Where packets go to
// the same port, an answer shows that, too.
func (e *env[ID]) wasOpen(r *record[ID]) bool {
	return r.flags&isOpen != 0 || e.limits.Datagrams && r.isVerified()
}

// testPort dials a member that answers, once. A later refusal means something only if
// the port was open before: a firewall may refuse all connections. Where streams are held,
// each member is watched by two others, and only our neighbour is tested. That waits while we are
// busy, because the neighbour keeps changing in a mass join. Rule 11.1.
func (d *detector[ID, Addr]) testPort(r *record[ID]) {
	isNeeded := !d.cfg.IgnoreRefusals && (!d.watchesStreams() || d.members.isNeighbour(r.id) && !d.health.lateness.isBusy(d.now))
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

// handleRefused accuses a member whose machine refuses connections, and reports whether it does. That counts if
// the port was open to us before, if another member says the same, or if the caller has a reason of its own.
// Rules 3.7 and 4.5.
func (d *detector[ID, Addr]) handleRefused(slot uint32, r *record[ID], hasReason bool) bool {
	counts := !d.cfg.IgnoreRefusals && d.self.isActive() && !d.self.isDeclaredDead() && (hasReason || d.wasOpen(r) || d.suspicions.wasDialled(r))
	if counts {
		d.merger.suspectWithProof(slot, r, ProofRefused)
	}
	return counts
}

// handleClosed accuses a member whose machine refuses both connections and datagrams. If it has answered us, it
// took datagrams before. Rule 11.3.
func (d *detector[ID, Addr]) handleClosed(slot uint32, r *record[ID], hasReason bool) {
	if !d.watchesStreams() || !d.handleRefused(slot, r, hasReason || r.isVerified()) {
		return
	}
	d.suspicions.noteClosed(r)
	if s := d.suspicions.at(r.suspicion); s.n == verdictAccusers {
		if first, active := d.members.activeSlot(s.by[0]); active {
			d.sender.gossipWith(first, withUpdates) // it waits for a second accuser, and gossip may miss it
		}
	}
}
