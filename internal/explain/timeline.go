package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A LaneKind says what a [Lane] is about.
type LaneKind string

// The kinds of lanes.
const (
	LaneMember  LaneKind = "member" // The lane shows one member, or all members of an incident.
	LaneService LaneKind = "service"
	LaneDrain   LaneKind = "drain"
	LaneLease   LaneKind = "lease"
)

const (
	maxOtherLanes = 12 // The limit applies to each kind of lane except members.
	maxMarks      = 32 // The limit applies to the lane of a service or a drain.
)

// timeline returns the lanes of members, services, drains and leases, the latest first, and how
// many it leaves out. Each kind has a limit of its own, so that none displaces another.
func (s *Scene) timeline(verdicts []verdict, leases *Leases) (lanes []Lane, more int) {
	members := s.lanes(verdicts)
	lanes = members[:min(len(members), maxLanes)]
	more = max(0, len(members)-maxLanes)
	var services, drains []Lane
	for _, periods := range GroupBy(s.Activity.all(), func(p period) string { return cmp.Or(p.service, " "+p.member) }) {
		if periods[0].service == "" {
			drains = append(drains, s.drainLane(periods))
		} else {
			services = append(services, s.serviceLane(periods))
		}
	}
	latestFirst := func(a, b Lane) int { return b.at.Compare(a.at) }
	for _, some := range [][]Lane{services, drains, leases.lanes(s.now)} {
		slices.SortStableFunc(some, latestFirst)
		lanes = append(lanes, some[:min(len(some), maxOtherLanes)]...)
		more += max(0, len(some)-maxOtherLanes)
	}
	slices.SortStableFunc(lanes, latestFirst)
	for i, l := range lanes {
		lanes[i].Clock = cmp.Or(l.Clock, clock(l.at))
	}
	return lanes, more
}

// memberOf returns the present name of the member of a period, or the name that it had then.
func (s *Scene) memberOf(p period) string { return cmp.Or(s.byAddr[p.member].Name, p.name) }

// marks converts the latest periods to bars on the timeline. Outages come last, so that they are
// drawn on top.
func (s *Scene) marks(periods []period) []Mark {
	var outages, others []Mark
	for _, p := range periods {
		mark := Mark{Word: p.word, From: p.from, End: p.end, Bounds: p.Bounds, Text: "no usable endpoint"}
		if p.word == outage {
			outages = append(outages, mark)
			continue
		}
		mark.Text = s.memberOf(p) + ": " + p.reason
		others = append(others, mark)
	}
	return slices.Concat(others[max(0, len(others)-maxMarks):], outages[max(0, len(outages)-maxMarks):])
}

func (s *Scene) drainLane(periods []period) Lane {
	last := periods[len(periods)-1]
	l := Lane{Kind: LaneDrain, Name: s.memberOf(last), Addr: last.member, Marks: s.marks(periods), at: last.from}
	l.Clock = shortClock(last.from, last.BeganEarlier)
	l.Word = drained
	l.Text = fmt.Sprintf("It has been drained since %s.", last.began())
	l.Cause = cmp.Or(strings.TrimPrefix(strings.TrimPrefix(last.reason, drained), ": "), "no reason was given")
	if last.reason != drained {
		l.Evidence = "The reason: " + l.Cause
	}
	if !last.end.IsZero() {
		l.Word = "was drained"
		l.Text = fmt.Sprintf("It was drained at %s, for %s.", last.began(), last.length(last.from, last.end))
	}
	return l
}

// latestTroubles returns a service's latest outage and its latest failed or drained endpoint.
// Ongoing periods take precedence, and then those of endpoints whose members are down.
func (s *Scene) latestTroubles(periods []period) (lastOutage, lastEndpoint period) {
	urgency := func(p period) int {
		switch {
		case p.end.IsZero():
			return 2
		case p.word != outage && s.Activity.sequelOf(p.subject) == memberDown:
			return 1
		}
		return 0
	}
	for _, p := range periods {
		last := &lastEndpoint
		if p.word == outage {
			last = &lastOutage
		}
		if last.word == "" || urgency(p) >= urgency(*last) {
			*last = p
		}
	}
	return lastOutage, lastEndpoint
}

// describeEndpoint returns the word and the sentence for the period of an endpoint.
func (s *Scene) describeEndpoint(p period) Judgement {
	subject := "Its endpoint on " + s.memberOf(p)
	if p.end.IsZero() {
		return Judgement{p.word, fmt.Sprintf("%s has not been usable %s (%s).", subject, p.when(), p.reason)}
	}
	next := s.Activity.sequelOf(p.subject)
	if next == recovered {
		return Judgement{next.word, fmt.Sprintf("%s was not usable %s (%s).", subject, p.when(), p.reason)}
	}
	return Judgement{next.word, fmt.Sprintf("%s became unusable at %s (%s). Now %s.", subject, p.began(), p.reason, next.clause)}
}

// serviceLane describes the latest troubles of a service.
func (s *Scene) serviceLane(periods []period) Lane {
	last := periods[len(periods)-1]
	l := Lane{Kind: LaneService, Name: last.service, Marks: s.marks(periods), at: last.from}
	l.Clock = shortClock(last.from, last.BeganEarlier)
	lastOutage, lastEndpoint := s.latestTroubles(periods)
	l.Word = recovered.word
	if p := lastEndpoint; p.word != "" {
		l.Cause = fmt.Sprintf("%s: %s", s.memberOf(p), p.reason)
		l.Judgement = s.describeEndpoint(p)
	}
	if isOngoing := lastEndpoint.word != "" && lastEndpoint.end.IsZero(); !isOngoing && !s.Activity.isServed(l.Name) {
		l.Word = "not served"
	}
	switch p := lastOutage; {
	case p.word == outage && p.end.IsZero():
		l.Word = outage
		l.Cause = "no usable endpoint"
		l.Evidence = l.Text
		l.Text = fmt.Sprintf("This agent has known no usable endpoint %s.", p.when())
	case p.word == outage:
		l.Cause = cmp.Or(l.Cause, "no usable endpoint for "+p.length(p.from, p.end))
		l.Evidence = l.Text
		l.Text = fmt.Sprintf("This agent knew no usable endpoint %s.", p.when())
	}
	return l
}

func (p period) when() string {
	if p.end.IsZero() {
		return "since " + p.began()
	}
	return fmt.Sprintf("for %s from %s", p.length(p.from, p.end), p.began())
}

func (p period) began() string { return clockOrBound(p.from, p.BeganEarlier) }
