// Package lineage tells from generations and times whether a member has rejoined, restarted, or
// moved to another address.
package lineage

import (
	"cmp"
	"slices"
	"time"
)

// A generation is the start of a process in milliseconds. A member that rejoins adds one.
const (
	maxRenewals = 16   // a larger step may be a restart
	minRestart  = 100  // a smaller step may be many renewals
	minMillis   = 1e11 // smaller generations are not milliseconds; those of foca are seconds
)

// IsSameProcess reports whether a generation is that of the same process as an earlier one at its
// address.
func IsSameProcess(earlier, later uint64) bool {
	return later == earlier || (earlier >= minMillis && later-earlier <= maxRenewals)
}

// IsNewProcess reports whether a generation certainly belongs to another process than an earlier
// one at its address.
func IsNewProcess(earlier, later uint64) bool {
	return earlier >= minMillis && later-earlier >= minRestart
}

// moveOverlap is how long before we saw a member go its successor may have started. A verdict takes
// time.
const moveOverlap = time.Minute

// A Process is a member with a name.
type Process struct {
	Index           int // The member's place in the caller's list.
	Generation      uint64
	IsActive        bool
	Went, LastHeard time.Time
}

// Moved returns the processes of one name that have moved, and their latest successor. A process
// has moved if it is gone, and the next one began after it was last heard of. Processes that ran at
// the same time only share a name.
func Moved(namesakes []Process) (moved []Process, successor Process) {
	slices.SortFunc(namesakes, func(a, b Process) int { return cmp.Compare(b.Generation, a.Generation) })
	isShared := slices.ContainsFunc(namesakes[1:], func(p Process) bool { return p.IsActive })
	end := 1
	for !isShared && end < len(namesakes) && namesakes[end].endedBefore(namesakes[end-1].Generation) {
		end++
	}
	return namesakes[1:end], namesakes[0]
}

func (p Process) endedBefore(generation uint64) bool {
	began := time.UnixMilli(int64(generation) + 1) // A generation is rounded down.
	return generation > p.Generation && began.After(p.LastHeard) && began.After(p.Went.Add(-moveOverlap))
}
