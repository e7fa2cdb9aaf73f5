package explain

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
)

// A Judgement says how an episode ended.
type Judgement struct {
	// Word is suspect, refuted, down, right, wrong, not known, left, restarted, rejoined or moved.
	// A lane may also have flaps.
	Word string `json:"word"`
	Text string `json:"text"`
}

const (
	right   = "right"
	wrong   = "wrong"
	unknown = "not known"
	refuted = "refuted"
)

func (e Episode) sameProcess() bool { return lineage.IsSameProcess(e.Generation, e.Next) }

func (e Episode) newProcess() bool { return lineage.IsNewProcess(e.Generation, e.Next) }

// stillSent reports whether packets of the member arrived long after the suspicion.
func (e Episode) stillSent() bool { return e.LastHeard.After(e.From.Add(time.Second)) }

// wasFalse reports whether the suspected process was running all the time.
func (e Episode) wasFalse() bool {
	hasOnlyLeft := e.Left && !e.declared()
	return !e.open() && !hasOnlyLeft && e.sameProcess() && (e.Proof != "refused" || e.Next == e.Generation)
}

// cause returns in a few words why the member was suspected or declared down.
func (e Episode) cause() string {
	switch {
	case e.Left && !e.declared():
		return "it left the cluster"
	case e.Proof == "" && !e.declared() && e.End.Equal(e.From):
		return "it took a new generation"
	case e.Proof == "refused":
		return "its machine refuses connections"
	case e.Proof == "witnessed":
		return "several members could not reach it"
	}
	return "it did not answer"
}

func (e Episode) judge() Judgement {
	switch {
	case e.Left && e.open() && e.declared():
		return Judgement{left, "Declared down. Then it was removed, or its departure became known."}
	case e.Left && e.open():
		return Judgement{left, "It left the cluster."}
	case e.Left && e.declared():
		j := e.judgeVerdict()
		j.Text += " While it was listed as down, it was removed or its departure became known."
		return j
	case e.Left:
		return Judgement{"restarted", fmt.Sprintf("It left the cluster, and was back %s later.", e.length(e.From, e.End))}
	case e.declared():
		return e.judgeVerdict()
	case e.open() && e.Proof == "refused":
		return Judgement{suspect, "Its machine refuses connections, so its process seems gone. It is down unless it restarts within the restart grace period."}
	case e.open():
		return Judgement{suspect, "It is suspected, and may still refute that."}
	case e.Next == e.Generation:
		return Judgement{refuted, fmt.Sprintf("It refuted a suspicion after %s.", span(e.End.Sub(e.From)))}
	case e.newProcess():
		return Judgement{"restarted", "It restarted before this agent saw it down."}
	}
	return Judgement{"rejoined", "It took a new generation before this agent saw it down."}
}

// judgeVerdict says whether it was right to declare the member down.
func (e Episode) judgeVerdict() Judgement {
	refused := e.Proof == "refused"
	switch {
	case e.open() && refused:
		return Judgement{down, "Declared down: " + e.cause() + ", so its process is gone."}
	case e.open() && e.stillSent():
		return Judgement{down, "Declared down while its packets still arrived. Check its keys and its firewall."}
	case e.open():
		return Judgement{down, "Declared down, and not back. It is not known whether its process has ended."}
	case e.wasFalse():
		return Judgement{wrong, fmt.Sprintf("Wrongly declared down: the same process was back %s later. It was paused or cut off.", e.length(e.Down, e.End))}
	case e.newProcess() && (refused || !e.Gap && !e.stillSent()):
		return Judgement{right, fmt.Sprintf("Rightly declared down: that process did not answer again. A new one began at %s.", clock(time.UnixMilli(int64(e.Next))))}
	}
	return Judgement{unknown, "Declared down, and back. It is not known whether its process had ended."}
}
