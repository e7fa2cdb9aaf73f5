package differ

import (
	"fmt"
	"time"
)

// A measure is a count or a duration of which less is better.
type measure string

const (
	falseDeaths    measure = "false deaths"
	silentDeaths   measure = "deaths of members that were silent for a time"
	failedCalls    measure = "failed calls"
	mergedClusters measure = "merged clusters"
	lostMembers    measure = "members that stay unknown"
	lostDeaths     measure = "members that stay listed"
	lostGoodbyes   measure = "lost goodbyes"
	lostMetadata   measure = "lost metadata"
	lostMessages   measure = "lost messages"
	lostBroadcasts measure = "lost broadcasts"
	leftOut        measure = "members that get no broadcast of a sender"

	overrun       measure = "overrun of a timeout"
	lateDeath     measure = "time until all know of a crash"
	lateRecovery  measure = "time until all have recovered"
	lateJoin      measure = "time until all know a new process"
	lateGoodbye   measure = "time until all know of a leave"
	lateMetadata  measure = "time until all have metadata"
	lateMessage   measure = "time until a message arrives"
	lateBroadcast measure = "time until all have a broadcast"
)

var (
	counts    = []measure{falseDeaths, silentDeaths, failedCalls, mergedClusters, lostMembers, lostDeaths, lostGoodbyes, lostMetadata, lostMessages, lostBroadcasts, leftOut}
	durations = []measure{overrun, lateDeath, lateRecovery, lateJoin, lateGoodbye, lateMetadata, lateMessage, lateBroadcast}
)

// A tally has the measures of one step.
type tally map[measure]int64

func (t tally) atLeast(m measure, d time.Duration) { t[m] = max(t[m], int64(d)) }

// exceeds reports whether a value is worse than another by more than the margin.
func (m measure) exceeds(value, other int64, p pace) bool {
	switch m {
	case overrun:
		return value > other+int64(ms)
	case lateDeath, lateRecovery:
		return value > other+other/4+int64(2*p.probe)
	case lateJoin, lateGoodbye, lateMetadata, lateMessage, lateBroadcast:
		return value > other+other/4+int64(3*p.gossip)
	default:
		return value > other+other/10
	}
}

func (m measure) format(value int64) string {
	for _, d := range durations {
		if m == d {
			return time.Duration(value).Round(ms).String()
		}
	}
	return fmt.Sprint(value)
}
