package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/escape"
)

// A Health is the overall status of a cluster, as one agent sees it. The web UI's headline, 'selkie
// top', 'selkie doctor' and the metric selkie_health_level all show it.
type Health struct {
	Level    concern.Level     `json:"health"` // The worst concern sets the level.
	Headline string            `json:"headline"`
	Concerns []concern.Concern `json:"concerns"` // The worst concern comes first.
}

// LevelOf returns the level of the worst concern in an area.
func (h Health) LevelOf(area concern.Area) concern.Level {
	for _, c := range h.Concerns {
		if c.Area == area {
			return c.Level
		}
	}
	return concern.OK
}

// Details returns the concerns that say more than the headline.
func (h Health) Details() []concern.Concern {
	return slices.DeleteFunc(slices.Clone(h.Concerns), func(c concern.Concern) bool { return c.Text == h.Headline+"." })
}

// Health assesses the cluster's health from the state of its members and services, and from the
// agent's own status.
func (s *Scene) Health(a Agent) Health { return s.health(a, s.services()) }

func (s *Scene) health(a Agent, services []Service) Health {
	members := s.memberConcern()
	h := Health{Level: concern.OK, Headline: members.Headline, Concerns: []concern.Concern{}}
	if members.Level != concern.OK {
		h.Concerns = append(h.Concerns, members)
	}
	h.Concerns = append(h.Concerns, a.concerns(s.activeMembers() <= 1)...)
	h.Concerns = append(h.Concerns, serviceConcerns(services, a.IsUninformed)...)
	for _, text := range s.falseAccuser() {
		h.Concerns = append(h.Concerns, concern.MembersWell.With(text))
	}
	place := func(c concern.Concern) int {
		if c.Kind == concern.OfProblem("leader-voter") {
			return -1 // A missing voter matters more than other members that are down.
		}
		if c.Kind == concern.OfProblem("paused") {
			return len(concern.Areas()) // A pause is over, so every other warning matters more.
		}
		return slices.Index(concern.Areas(), c.Area)
	}
	slices.SortStableFunc(h.Concerns, func(a, b concern.Concern) int {
		return cmp.Or(b.Level.Rank()-a.Level.Rank(), place(a)-place(b))
	})
	if len(h.Concerns) > 0 && h.Concerns[0].Level != concern.OK {
		h.Level = h.Concerns[0].Level
		h.Headline = h.Concerns[0].Headline
	}
	return h
}

// brief returns a concern whose text only repeats its headline.
func brief(kind concern.Kind, headline string) concern.Concern {
	kind.Headline = headline
	return kind.With(headline + ".")
}

func (s *Scene) activeMembers() int { return len(s.namesIn(alive)) + len(s.namesIn(suspect)) }

// countNeverMet returns how many members were already down when the agent joined. Their silence
// does not suggest that the agent is cut off.
func (s *Scene) countNeverMet() (count int) {
	for _, m := range s.members {
		if m.NeverMet && m.shownState() == down {
			count++
		}
	}
	return count
}

// memberConcern summarizes the members' states. Members that are down cause only a warning. If a
// service or the leases depend on them, that outage is reported separately.
func (s *Scene) memberConcern() concern.Concern {
	downs, suspects := s.namesIn(down), s.namesIn(suspect)
	all := len(s.members) - len(s.namesIn(left)) - len(s.namesIn(moved))
	switch {
	case len(downs)+len(suspects) == all-1 && all-s.countNeverMet() > 2:
		return brief(concern.NobodyReached, s.self.Name+" reaches no other member")
	case len(downs) >= minIncident:
		addrs := make(map[string]bool)
		for _, m := range s.members {
			if m.shownState() == down {
				addrs[m.Addr] = true
			}
		}
		_, phrase := s.commonTag(addrs)
		return brief(concern.MembersDown, fmt.Sprintf("%s of %s members are down%s", number(len(downs)), number(all), phrase))
	case len(downs) > 0:
		return brief(concern.MembersDown, are(downs, down))
	case len(suspects) > 0:
		return brief(concern.MembersSuspected, are(suspects, "suspected"))
	case all <= 1:
		return brief(concern.MembersWell, "This agent is alone")
	}
	return brief(concern.MembersWell, fmt.Sprintf("All %s members are alive%s", number(all), s.recentMoves()))
}

// maxHealthScore is the highest local health score that is not reported. The alert SelkieUnhealthy
// has the same threshold.
const maxHealthScore = 2

// concerns returns the concerns that follow from the status of the agent itself.
func (a Agent) concerns(isAlone bool) (all []concern.Concern) {
	staysOutside := false // If so, a problem says already why the agent is not ready.
	for _, p := range a.Problems {
		if p.Kind == "leader-unfounded" && a.NotReady != "" {
			continue // The group may well exist in the cluster that this agent has not joined.
		}
		worst := slices.MaxFunc(p.Concerns(), func(a, b concern.Concern) int { return a.Level.Rank() - b.Level.Rank() })
		text := p.Text
		if p.Kind == "unrelated" { // Each command gets a line of its own.
			text = escape.Visible(worst.Text) + ".\n" + worst.Remedy
			staysOutside = isAlone
		}
		all = append(all, worst.With("This agent reports: "+text))
	}
	hasFailure := func(area concern.Area) bool {
		return slices.ContainsFunc(all, func(c concern.Concern) bool { return c.Area == area && c.Level.Rank() >= concern.Failure.Rank() })
	}
	if a.NotReady != "" && !staysOutside && !hasFailure(concern.AreaMembers) {
		all = append(all, concern.NotReady.With("This agent is not ready: "+a.NotReady+"."))
	}
	// The agent reports a lost quorum of lease voters only after a few seconds, so cover the time
	// until then.
	if l := a.Leases; l != nil && l.IsUnavailable && !hasFailure(concern.AreaLeases) {
		all = append(all, concern.SilentVoters.With("The holders of leases are unknown: "+l.Unavailable+"."))
	}
	if a.Health > maxHealthScore {
		text := fmt.Sprintf("This agent has a local health score of %d. Its machine is slow, or its network loses packets.", a.Health)
		all = append(all, concern.FailingProbes.With(text))
	}
	for _, w := range a.Warnings {
		all = append(all, concern.OfWarning(w.Kind, isAlone).With("This agent warns: "+w.Text))
	}
	for _, k := range a.Keys {
		use := concern.KeyUse{ID: k.ID, Using: list(k.Encrypting), Accepting: list(k.Accepting), Refusing: list(k.Refusing), IsPrimary: k.IsPrimary}
		for _, c := range use.Concerns() {
			all = append(all, c.With(sentence(c.Text)))
		}
	}
	return all
}
