package explain

import (
	"fmt"
	"slices"
	"time"
)

// maxHolders is how many leases an overview lists.
const maxHolders = 200

// Leases describes the group that grants leases. Its JSON has the form of GET /api/v1/leader.
type Leases struct {
	Voters          []Voter  `json:"voters"`
	Holders         []Holder `json:"holders"` // Holders is nil if they are unknown.
	MoreHolders     int      `json:"more_holders,omitempty"`
	Unavailable     string   `json:"unavailable,omitempty"` // Unavailable says why the holders are unknown.
	GrantsInSeconds float64  `json:"grants_in_seconds,omitempty"`

	IsUnavailable bool     `json:"-"` // There is a group, but no majority of it has answered in time.
	Tenures       []Tenure `json:"-"` // The oldest tenure comes first.
}

// A Voter is a member that votes on leases.
type Voter struct {
	Name      string `json:"name"`
	Leader    bool   `json:"leader"`
	Reachable bool   `json:"reachable"`
}

// A Holder holds a lease.
type Holder struct {
	Lease      string `json:"lease"`
	Name       string `json:"holder"`
	Member     string `json:"member"`
	MemberAddr string `json:"member_addr,omitempty"`
	Token      uint64 `json:"token"`
	Held       string `json:"held,omitempty"` // Held says how long the lease has been held, if that is known.
}

// A Tenure is the time for which a member has held a lease.
type Tenure struct {
	Lease, Member         string
	Token                 uint64
	From, Until           time.Time
	BeganEarlier, Expired bool
}

// Length returns how long the tenure has lasted.
func (t Tenure) Length(now time.Time) string {
	if !t.Until.IsZero() {
		now = t.Until
	}
	if t.BeganEarlier {
		return "at least " + span(now.Sub(t.From))
	}
	return span(now.Sub(t.From))
}

// shown returns a copy for display, with at most maxHolders holders and how long each has held its
// lease.
func (l *Leases) shown(now time.Time) *Leases {
	if l == nil {
		return nil
	}
	byToken := make(map[uint64]string)
	for _, t := range l.Tenures {
		byToken[t.Token] = t.Length(now)
	}
	shown := *l
	shown.Holders = slices.Clone(l.Holders[:min(len(l.Holders), maxHolders)])
	shown.MoreHolders = len(l.Holders) - len(shown.Holders)
	for i, h := range shown.Holders {
		shown.Holders[i].Held = byToken[h.Token]
	}
	return &shown
}

// lanes returns a timeline row for each lease that Raft's leader has seen granted or ended.
func (l *Leases) lanes(now time.Time) (lanes []Lane) {
	if l == nil {
		return nil
	}
	for _, tenures := range GroupBy(l.Tenures, func(t Tenure) string { return t.Lease }) {
		if last := tenures[len(tenures)-1]; !last.BeganEarlier || !last.Until.IsZero() {
			lanes = append(lanes, leaseLane(tenures, now))
		}
	}
	return lanes
}

func leaseLane(tenures []Tenure, now time.Time) Lane {
	last := tenures[len(tenures)-1]
	l := Lane{Kind: LaneLease, Name: last.Lease}
	for _, t := range tenures {
		mark := Mark{Word: "held", From: t.From, End: t.Until, Text: fmt.Sprintf("%s, for %s", t.Member, t.Length(now))}
		mark.BeganEarlier = t.BeganEarlier
		l.Marks = append(l.Marks, mark)
	}
	switch {
	case last.Expired:
		l.at = last.Until
		l.Word = "expired"
		l.Cause = last.Member + " stopped renewing it"
		l.Text = fmt.Sprintf("It expired at %s, after %s had held it for %s.", clock(l.at), last.Member, last.Length(now))
	case !last.Until.IsZero():
		l.at = last.Until
		l.Word = "released"
		l.Cause = fmt.Sprintf("%s held it for %s", last.Member, last.Length(now))
		l.Text = fmt.Sprintf("%s released it at %s, after %s.", last.Member, clock(l.at), last.Length(now))
	default:
		l.at = last.From
		l.Word = "granted"
		l.Cause = "to " + last.Member
		l.Text = fmt.Sprintf("%s has held it since %s.", last.Member, clock(l.at))
	}
	if len(tenures) == 1 {
		return l
	}
	before, ending := tenures[len(tenures)-2], "released it"
	if before.Expired {
		ending = "let it expire"
	}
	l.Evidence = fmt.Sprintf("Before that, %s held it for %s, and %s at %s.", before.Member, before.Length(now), ending, clock(before.Until))
	if last.Until.IsZero() && before.Member != last.Member {
		l.Word = "taken over"
		l.Cause = fmt.Sprintf("by %s, after %s %s", last.Member, before.Member, ending)
	}
	return l
}

// GroupBy groups elements by key, preserving their order. The groups are ordered by their first
// elements.
func GroupBy[T any](all []T, key func(T) string) (groups [][]T) {
	places := make(map[string]int)
	for _, element := range all {
		place, isKnown := places[key(element)]
		if !isKnown {
			place = len(groups)
			places[key(element)] = place
			groups = append(groups, nil)
		}
		groups[place] = append(groups[place], element)
	}
	return groups
}
