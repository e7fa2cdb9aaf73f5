package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Report measures a run: how fast updates spread, how many members were wrongly
// suspected or declared down, and how much was sent.
type Report struct {
	// News lists the events at nodes, in the order in which they happened.
	News []News `json:"news,omitempty"`
	// Downs counts the notifications that a member is down. FalseDowns counts those about
	// a process that was running with that identity, while packets could pass both ways.
	Downs      int `json:"downs"`
	FalseDowns int `json:"falseDowns"`
	// Suspicions counts the notifications that a member is suspect. FalseSuspicions
	// counts the false ones, as with FalseDowns.
	Suspicions      int `json:"suspicions"`
	FalseSuspicions int `json:"falseSuspicions"`
	// Refutations counts how often a member raised its incarnation, Renewals how often a
	// member took a new identity by itself.
	Refutations int `json:"refutations"`
	Renewals    int `json:"renewals"`
	// MemberSeconds is the total running time of all processes. The averages below are
	// over this time, and count what was sent.
	MemberSeconds          float64 `json:"memberSeconds"`
	PacketsPerMemberSecond float64 `json:"packetsPerMemberSecond"`
	BytesPerMemberSecond   float64 `json:"bytesPerMemberSecond"`
}

// A News is an event at a node, with the time until the other members learnt of it. Times
// are virtual.
type News struct {
	Kind NewsKind     `json:"kind"`
	Node uint32       `json:"node"`
	At   swim.Instant `json:"at"` // since the world began
	// Observers is the number of other nodes that should learn of the event. These nodes
	// ran at that time. For a crash or a leave they also held the node active. Missing is
	// how many of them had not learnt of it by the end, or by the next event that
	// replaced it.
	Observers int `json:"observers"`
	Missing   int `json:"missing"`
	// First is the time until the first observer knew, Everywhere the time until the last
	// one did. They are -1 if that did not happen.
	First      time.Duration `json:"first"`
	Everywhere time.Duration `json:"everywhere"`
}

// A NewsKind is a kind of event at a node.
type NewsKind string

// The kinds.
const (
	NewsCrash    NewsKind = "crash"    // a process crashed; observers learn that it is down
	NewsLeave    NewsKind = "leave"    // a member left
	NewsStart    NewsKind = "start"    // a process started or restarted; observers learn that it is up, or has a new identity
	NewsMetadata NewsKind = "metadata" // a member has a new version of its metadata
)

// NewsKinds returns all kinds, in the order for printing.
func NewsKinds() []NewsKind {
	return []NewsKind{NewsCrash, NewsLeave, NewsStart, NewsMetadata}
}

// Of returns the news of one kind.
func (r Report) Of(kind NewsKind) []News {
	var of []News
	for _, n := range r.News {
		if n.Kind == kind {
			of = append(of, n)
		}
	}
	return of
}

// Spread returns the distributions of the times First and Everywhere for one kind of
// news. Events that did not reach the first or the last observer are left out, so compare
// the counts.
func (r Report) Spread(kind NewsKind) (first, everywhere Quantiles) {
	var firsts, lasts []time.Duration
	for _, n := range r.Of(kind) {
		if n.First >= 0 {
			firsts = append(firsts, n.First)
		}
		if n.Everywhere >= 0 {
			lasts = append(lasts, n.Everywhere)
		}
	}
	return QuantilesOf(firsts), QuantilesOf(lasts)
}

// Quantiles summarise a distribution of times. They are zero for an empty one.
type Quantiles struct {
	Count  int           `json:"count"`
	Median time.Duration `json:"median"`
	P90    time.Duration `json:"p90"`
	P99    time.Duration `json:"p99"`
	Most   time.Duration `json:"most"`
}

// QuantilesOf returns the quantiles of some times. It sorts the slice.
func QuantilesOf(times []time.Duration) Quantiles {
	if len(times) == 0 {
		return Quantiles{}
	}
	slices.Sort(times)
	at := func(percent int) time.Duration { return times[(len(times)*percent+99)/100-1] }
	return Quantiles{Count: len(times), Median: at(50), P90: at(90), P99: at(99), Most: at(100)}
}
