package swim

import "time"

// This file decides how long a member whose process is gone stays a suspect.

// grace returns the [Config.RestartGrace] that applies. Rule 11.4.
func (t *suspicions[ID, Addr]) grace() time.Duration {
	if !t.watchesStreams() {
		return 0
	}
	return max(t.cfg.RestartGrace, 0)
}

// shortenIfClosed ends the wait for a refutation that cannot come, once a second member accuses.
// Rule 11.3.
func (t *suspicions[ID, Addr]) shortenIfClosed(s *suspicion[ID, Addr]) {
	if s.closed && s.proof == ProofRefused && s.n >= verdictAccusers {
		s.proven = min(s.proven, t.grace())
		if s.hadGrace {
			s.proven = 0
		}
	}
}

// noteJudge notes who says that a process is gone for good. If gossip of the suspicion came late, a
// grace of our own would double the time. Rule 11.4.
func (t *suspicions[ID, Addr]) noteJudge(s *suspicion[ID, Addr], u *Update[ID]) {
	if t.watchesStreams() && u.State == Down && u.Proof == ProofRefused && s.judges.agree(t.in.Header.Src) {
		s.hadGrace = true
	}
}

// noteClosed notes that the machine of a suspect refuses packets, too.
func (t *suspicions[ID, Addr]) noteClosed(r *record[ID]) {
	s := t.at(r.suspicion)
	s.closed = true
	t.shortenIfClosed(s)
	t.scheduleCheck(r, s)
}

// isClosed reports whether the machine of a member has refused our connection and our datagram.
func (t *suspicions[ID, Addr]) isClosed(r *record[ID]) bool {
	return r.suspicion != 0 && t.at(r.suspicion).closed
}

// maxStrangerDials is how many members that were never reached are dialled in a second.
const maxStrangerDials = 32

// dialAnyway tests the port of a member, and reports whether it does. If we hold streams, that may
// be one that was never reached. Rule 11.7.
func (t *suspicions[ID, Addr]) dialAnyway(r *record[ID]) bool {
	if !r.isReached() && (!t.watchesStreams() || !t.strangerDials.allow(t.now, maxStrangerDials)) {
		return false
	}
	t.rt.Dial(r.id)
	return true
}
