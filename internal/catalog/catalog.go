// Package catalog has the rules that decide to which endpoints of a service callers are sent. The
// library applies them, and DNS and the HTTP API read its answer. The package has no state. Its
// inputs are the member list, the time, and the evidence of the node's own pings.
// docs/internals/endpoints.md gives the reasons.
//
//   - E1. A healthy offer of an active member is an endpoint, unless its process is proven gone.
//   - E2. A silent member is avoided once another endpoint of the service has answered a later
//     ping.
//   - E3. If others still reach a silent member, perhaps only gossip is blocked. Then E2 applies
//     only if half of the endpoints remain.
//   - E4. A suspect with two accusers is avoided before it is silent, if half remain and the node
//     is not cut off.
//   - E5. The offers of an agent that has left for a restart stay for [servicetag.RestartTime],
//     because its servers still run.
//   - E6. While the node is cut off, members that are down stay as stale endpoints of each service
//     of which nobody answers.
//   - E7. An earlier holder of a service's lease is not an endpoint, and neither is a standby
//     beside the present holder, except for the callers of a label that the leased instance lacks.
//   - E8. A loopback address is an endpoint only for callers on its member's machine.
package catalog

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// A Member has the facts about a member that the rules need.
type Member struct {
	Addr  netip.AddrPort
	State swim.State
	Since time.Time // The member has had its state since this time.
	Self  bool
	// IsGone says that the member's process is proven gone.
	IsGone bool
	// IsAccused says that the member is a suspect with more than one accuser.
	IsAccused bool
	// LeftForRestart is when the member's agent ended with the intention to come back, or zero.
	LeftForRestart time.Time
}

func (m Member) isUsable() bool { return m.State.Active() && !m.IsGone }

// IsRestarting reports whether the agent has left for a restart, and still has time to come back.
func (m Member) IsRestarting(now time.Time) bool {
	return !m.LeftForRestart.IsZero() && now.Sub(m.LeftForRestart).Abs() < servicetag.RestartTime
}

// Evidence is the result of a node's own pings. It never changes.
type Evidence struct {
	Findings map[netip.AddrPort]Finding
	// Answered is the latest [Finding].Answered among the members that are not silent.
	Answered swim.Instant
	// Witnessed has the latest answer of a witness for each service with a silent member, even if
	// that witness is no longer an endpoint (rule P3).
	Witnessed map[string]swim.Instant
	// CutOff is the time since which half of the members have been silent, or zero.
	CutOff time.Time
}

// NoEvidence is the evidence of a node that pings no silent or suspect member.
var NoEvidence = new(Evidence)

// A Finding is the evidence about one member. The zero value has none.
type Finding struct {
	// Silent is when the member was found not to answer, or zero.
	Silent swim.Instant
	// Answered is the send time of the latest ping that the member answered, or zero.
	Answered swim.Instant
	// SeemsReachable says that the node pings the member, and has not missed two answers in a row.
	SeemsReachable bool
	// IsReachedByOthers says that another member has reached this member while this node could not.
	IsReachedByOthers bool
}

// A Census has the absent members whose servers may still run: those that were declared down for
// their silence, and those that have left for a restart. It lacks members that are back at another
// address. It never changes.
type Census map[netip.AddrPort]Member

// DependsOnTime reports whether the result of [Census.Judge] can change while the members and the
// evidence do not.
func (c Census) DependsOnTime() bool {
	for _, m := range c {
		if !m.LeftForRestart.IsZero() {
			return true
		}
	}
	return false
}

// A Judgement says which members probably serve. It never changes.
type Judgement struct {
	census     Census
	evidence   *Evidence
	restarting map[netip.AddrPort]bool
}

// Judge combines the absent members with the ping results to assess which members can serve at the
// time now.
func (c Census) Judge(e *Evidence, now time.Time) Judgement {
	j := Judgement{census: c, evidence: e, restarting: make(map[netip.AddrPort]bool)}
	for at, m := range c {
		if m.IsRestarting(now) {
			j.restarting[at] = true
		}
	}
	return j
}

// Equal reports whether two judgements of one census choose the same endpoints.
func (j Judgement) Equal(other Judgement) bool {
	return j.evidence == other.evidence && maps.Equal(j.restarting, other.restarting)
}

// A Status says whether callers are sent to a service instance (an offer), and why.
type Status uint8

// An offer has one of these statuses.
const (
	Absent  Status = iota // The offer's member is down, has left, or is proven gone.
	Usable                // The offer is an endpoint.
	Stale                 // The offer is an endpoint although its member is absent, because it probably works.
	Kept                  // The offer is an endpoint although its member is silent, because too few others answer.
	Silent                // The offer is avoided because its member does not answer pings (rule E2).
	Accused               // The offer is avoided because several members suspect its member (rule E4).
)

// IsEndpoint reports whether callers are sent to an offer.
func (s Status) IsEndpoint() bool { return s == Usable || s == Stale || s == Kept }

// Trouble returns a human-readable reason why the member behind a healthy offer seems unreachable,
// or "".
func (s Status) Trouble() string {
	switch s {
	case Kept:
		return "its member does not answer pings, but gets calls because too few others answer"
	case Silent:
		return "its member does not answer pings"
	case Accused:
		return "several members suspect its member"
	}
	return ""
}

// A tally sums up the evidence about the usable offers of one service.
type tally struct {
	usable, silent int
	// answered is the send time of the latest ping that a responsive endpoint has answered.
	answered          swim.Instant
	isReachedByOthers bool // Other members reach at least one of the silent members.
	hasSelf           bool
}

func (j Judgement) tally(offers []Member) tally {
	var t tally
	for _, m := range offers {
		if !m.isUsable() {
			continue
		}
		t.usable++
		switch f := j.evidence.Findings[m.Addr]; {
		case m.Self:
			// A node that gets no answer at all may be overloaded, and must not send all calls to
			// itself.
			t.answered = max(t.answered, j.evidence.Answered)
			t.hasSelf = true
		case f.Silent != 0:
			t.silent++
			t.isReachedByOthers = t.isReachedByOthers || f.IsReachedByOthers
		default:
			t.answered = max(t.answered, f.Answered)
		}
	}
	return t
}

// Choose returns the status of each offer of one service. offers lists the members of its healthy,
// undrained offers.
func (j Judgement) Choose(service string, offers []Member) []Status {
	t := j.tally(offers)
	if t.silent < t.usable { // A former witness vouches only while an endpoint remains that may answer.
		t.answered = max(t.answered, j.evidence.Witnessed[service])
	}
	ignoresPings := t.isReachedByOthers && 2*t.silent > t.usable // Rule E3.
	statuses := make([]Status, len(offers))
	for i, m := range offers {
		silentSince := j.evidence.Findings[m.Addr].Silent
		hasWitness := t.answered != 0 && t.answered >= silentSince
		switch {
		case m.isUsable() && silentSince != 0 && hasWitness && !ignoresPings: // Rule E2.
			statuses[i] = Silent
		case m.isUsable() && silentSince != 0:
			statuses[i] = Kept
		case m.isUsable(): // Rule E1.
			statuses[i] = Usable
		case j.restarting[m.Addr]: // Rule E5.
			statuses[i] = Stale
		case j.mayOnlySeemAbsent(m.Addr) && !hasWitness && !t.hasSelf: // Rule E6.
			statuses[i] = Stale
		}
	}
	if j.evidence.CutOff.IsZero() {
		j.avoidAccused(offers, statuses)
	}
	return statuses
}

// mayOnlySeemAbsent reports whether the node is cut off, and has lost a member or missed its return
// for that reason.
func (j Judgement) mayOnlySeemAbsent(at netip.AddrPort) bool {
	m, isListed := j.census[at]
	if !isListed || j.evidence.CutOff.IsZero() {
		return false
	}
	return j.evidence.Findings[at].Silent != 0 || m.IsRestarting(j.evidence.CutOff)
}

// avoidAccused applies rule E4: it excludes suspects with several accusers if half of the endpoints
// remain, not counting silent ones. Lost packets and broken links get healthy members accused, so a
// suspect stays while it answers this node.
func (j Judgement) avoidAccused(offers []Member, statuses []Status) {
	var accused []int
	listed, silent := 0, 0
	for i, m := range offers {
		if statuses[i] == Absent {
			continue
		}
		listed++
		f := j.evidence.Findings[m.Addr]
		if (statuses[i] == Usable || statuses[i] == Kept) && m.IsAccused && !f.SeemsReachable {
			accused = append(accused, i)
		} else if f.Silent != 0 {
			silent++
		}
	}
	// The latest suspects are the most likely to refute.
	slices.SortStableFunc(accused, func(a, b int) int { return offers[a].Since.Compare(offers[b].Since) })
	room := max(listed/2-silent, 0)
	for _, i := range accused[:min(len(accused), room)] {
		statuses[i] = Accused
	}
}
