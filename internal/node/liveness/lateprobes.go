package liveness

// lateProbes finds out whether the paths are longer than the protocol expects. Each late probe asks
// other members for help and opens connections, which multiplies the traffic. The loop owns it.
type lateProbes struct {
	begun, answered uint64 // These are the core's counts of probes as of its latest timer event.
	isLate          bool   // The running probe has reached its indirect stage.

	// score rises with each probe that is answered late, and falls three times as fast with each
	// punctual one, so it grows only while more than three in four are late. Lost packets alone
	// rarely cause that.
	score    int
	areUsual bool // The score has reached maxLateScore, and has not been zero since.
}

const maxLateScore = 30

// follow updates the score from the core's counts of started and answered probes.
func (l *lateProbes) follow(begun, answered uint64) {
	if answered != l.answered && l.isLate {
		l.score = min(l.score+1, maxLateScore)
	} else if answered != l.answered {
		l.score = max(l.score-3, 0)
	}
	l.areUsual = l.score == maxLateScore || (l.areUsual && l.score > 0)
	l.isLate = l.isLate && begun == l.begun
	l.begun = begun
	l.answered = answered
}
