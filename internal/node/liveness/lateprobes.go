package liveness

import "github.com/selkie-go/selkie/swim"

// lateProbes finds out whether the paths are longer than the protocol expects. Each late probe asks
// other members for help and opens connections, which multiplies the traffic. The loop owns it.
type lateProbes struct {
	begun    uint64 // The core had begun this many probes at its latest timer event.
	answered uint64 // This many of them were answered directly.
	isLate   bool   // The running probe has reached its indirect stage.

	// score rises with each probe that is answered late, and falls three times as fast with each
	// punctual one, so it grows only while more than three in four are late. Lost packets alone
	// rarely cause that.
	score    int
	areUsual bool // The score has reached maxLateScore, and has not been zero since.
}

const maxLateScore = 30

// follow updates the score from the core's counts of probes. A probe that only a relay has answered
// does not count, because it shows that the direct path is cut, and not how long that is.
func (l *lateProbes) follow(stats swim.Stats) {
	begun := stats.Probes
	answered := stats.ProbesAnswered - stats.ProbesRelayed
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
