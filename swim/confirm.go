package swim

// No witness accuses a frozen process, because its machine accepts connections. Its timeout
// therefore falls only as other members probe it, and in a small cluster nearly all of them have
// to. This file makes them do so in time. Rule 3.12.

// maxQuickCluster is the greatest number of members for which the shortest suspicion timeout does
// not grow.
const maxQuickCluster = 10

// confirmsQuickly reports whether suspects are probed out of turn. That holds in a small cluster,
// unless [Config.SuspicionFactor] was raised to ask for more tolerance than [Config.LongestPause]
// gives.
func (t *suspicions[ID, Addr]) confirmsQuickly() bool {
	if t.members.numActive() >= maxQuickCluster || t.cfg.LongestPause == Off {
		return false
	}
	return t.cfg.SuspicionFactor <= defaultSuspicionFactor || t.members.size().suspicion <= t.cfg.pauseTolerance()
}

// lacksConfirmations reports whether more accusers would shorten the timeout of a suspect.
func (t *suspicions[ID, Addr]) lacksConfirmations(r *record[ID]) bool {
	s := t.at(r.suspicion)
	return s.proof == ProofSilent && s.numConfirmed() < int(s.needed)
}

// nextToConfirm returns a suspect that we should probe out of turn, if there is one.
func (t *suspicions[ID, Addr]) nextToConfirm() (slot uint32, found bool) {
	if t.members.numSuspects() == 0 || !t.confirmsQuickly() {
		return none, false
	}
	for _, slot := range t.members.active.slots {
		if r := t.members.at(slot); r.state == Suspect && r.isReached() && !t.weAccuse(r) && t.lacksConfirmations(r) {
			return slot, true
		}
	}
	return none, false
}

// askForConfirmations tells all alive members of a suspicion of a frozen process that our probe has
// begun. A member that gossip missed would start its timeout late.
func (d *detector[ID, Addr]) askForConfirmations(suspect uint32) {
	if !d.suspicions.confirmsQuickly() || !d.suspicions.lacksConfirmations(d.members.at(suspect)) {
		return
	}
	for _, slot := range d.members.active.slots {
		if d.members.at(slot).state == Alive {
			d.sender.gossipAbout(slot, suspect)
		}
	}
}
