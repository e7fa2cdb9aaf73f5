package explain

import (
	"cmp"
	"fmt"
	"slices"
)

// A Health is the judgement of a cluster, as one agent sees it. The headline, 'selkie top', 'selkie doctor' and the metric
// selkie_health_level all show it.
type Health struct {
	Level    Level     `json:"health"` // that of the worst concern
	Headline string    `json:"headline"`
	Concerns []Concern `json:"concerns"` // the worst first
}

// A Concern is one thing that is wrong. With the level [OK], it deserves a look but leaves the cluster healthy.
type Concern struct {
	Area     Area   `json:"area"`
	Level    Level  `json:"level"`
	Headline string `json:"-"`
	Text     string `json:"text"`
}

// LevelOf returns the level of the worst concern in an area.
func (h Health) LevelOf(area Area) Level {
	for _, c := range h.Concerns {
		if c.Area == area {
			return c.Level
		}
	}
	return OK
}

// Details returns the concerns that say more than the headline.
func (h Health) Details() []Concern {
	return slices.DeleteFunc(slices.Clone(h.Concerns), func(c Concern) bool { return c.Text == h.Headline+"." })
}

// Health judges the scene.
func (s *Scene) Health(a Agent) Health { return s.health(a, s.services()) }

func (s *Scene) health(a Agent, services []Service) Health {
	members := s.memberConcern()
	h := Health{Level: OK, Headline: members.Headline, Concerns: []Concern{}}
	if members.Level != OK {
		h.Concerns = append(h.Concerns, members)
	}
	h.Concerns = append(h.Concerns, a.concerns(s.activeMembers() <= 1)...)
	h.Concerns = append(h.Concerns, serviceConcerns(services, a.IsUninformed)...)
	for _, text := range s.falseAccuser() {
		h.Concerns = append(h.Concerns, Concern{Area: AreaMembers, Level: OK, Text: text})
	}
	place := func(c Concern) int {
		if c.Area == AreaLeases && c.Level == Warning {
			return -1 // A missing voter matters more than other members that are down.
		}
		return slices.Index(Areas(), c.Area)
	}
	slices.SortStableFunc(h.Concerns, func(a, b Concern) int {
		return cmp.Or(b.Level.Rank()-a.Level.Rank(), place(a)-place(b))
	})
	if len(h.Concerns) > 0 && h.Concerns[0].Level != OK {
		h.Level, h.Headline = h.Concerns[0].Level, h.Concerns[0].Headline
	}
	return h
}

// brief returns a concern that has no more to say than its headline.
func brief(area Area, level Level, headline string) Concern {
	return Concern{Area: area, Level: level, Headline: headline, Text: headline + "."}
}

func (s *Scene) activeMembers() int { return len(s.namesIn(alive)) + len(s.namesIn(suspect)) }

// memberConcern describes the members. Those that are down are only a warning: if a service or the leases need them, that
// is an outage of its own.
func (s *Scene) memberConcern() Concern {
	downs, suspects := s.namesIn(down), s.namesIn(suspect)
	all := len(s.members) - len(s.namesIn(left)) - len(s.namesIn(moved))
	switch {
	case all > 2 && len(downs)+len(suspects) == all-1:
		return brief(AreaMembers, Outage, s.self.Name+" reaches no other member")
	case len(downs) >= minIncident:
		addrs := make(map[string]bool)
		for _, m := range s.members {
			if m.shownState() == down {
				addrs[m.Addr] = true
			}
		}
		_, phrase := s.commonTag(addrs)
		return brief(AreaMembers, Warning, fmt.Sprintf("%s of %s members are down%s", number(len(downs)), number(all), phrase))
	case len(downs) > 0:
		return brief(AreaMembers, Warning, are(downs, down))
	case len(suspects) > 0:
		return brief(AreaMembers, Warning, are(suspects, "suspected"))
	case all <= 1:
		return brief(AreaMembers, OK, "This agent is alone")
	}
	return brief(AreaMembers, OK, fmt.Sprintf("All %s members are alive%s", number(all), s.recentMoves()))
}

// maxHealthScore is the highest score of local health that is no concern. The alert SelkieUnhealthy has the same limit.
const maxHealthScore = 2

// concerns returns those that follow from the status of the agent itself.
func (a Agent) concerns(isAlone bool) (all []Concern) {
	for _, p := range a.Problems {
		if p.Kind == "leader-unfounded" && a.NotReady != "" {
			continue // The group may well exist in the cluster that this agent has not joined.
		}
		all = append(all, ConcernOf(p))
	}
	hasFailure := func(area Area) bool {
		return slices.ContainsFunc(all, func(c Concern) bool { return c.Area == area && c.Level.Rank() >= Failure.Rank() })
	}
	if a.NotReady != "" && !hasFailure(AreaMembers) {
		all = append(all, Concern{AreaAgent, Failure, "This agent is not ready", "This agent is not ready: " + a.NotReady + "."})
	}
	// The problem with a missing majority follows only after some seconds.
	if l := a.Leases; l != nil && l.IsUnavailable && !hasFailure(AreaLeases) {
		all = append(all, Concern{AreaLeases, Failure, "The voters do not answer", "The holders of leases are unknown: " + l.Unavailable + "."})
	}
	if a.Health > maxHealthScore {
		text := fmt.Sprintf("This agent has a local health score of %d. Its machine is slow, or its network loses packets.", a.Health)
		all = append(all, Concern{AreaAgent, Warning, "This agent's probes often fail", text})
	}
	for _, w := range a.Warnings {
		all = append(all, ConcernOfWarning(w, isAlone))
	}
	return append(all, keyConcerns(a.Keys)...)
}

// ConcernOfWarning returns the concern for a warning of an agent. It leaves the cluster healthy, unless seeds are missing
// and the agent is alone.
func ConcernOfWarning(w Problem, isAlone bool) Concern {
	c := Concern{Area: AreaAgent, Level: OK, Text: "This agent warns: " + w.Text}
	if w.Kind == "seeds" && isAlone {
		c.Level, c.Headline = Failure, "This agent has no seed to ask"
	}
	return c
}

// keyConcerns returns a concern unless all members that have announced their keys accept the same ones.
func keyConcerns(keys []Key) []Concern {
	var found []Concern
	for _, k := range keys {
		switch {
		case len(k.Refusing) == 0:
		case k.IsInUse:
			text := fmt.Sprintf("Key %s is in use, but %s it.", k.ID, list(k.Refusing)+plural(len(k.Refusing), " does not accept", " do not accept"))
			return []Concern{{AreaAccess, Failure, "Some members lack a key that is in use", text}}
		case found == nil:
			text := fmt.Sprintf("Key %s is accepted by %s, but not by %s.", k.ID, list(k.Accepting), list(k.Refusing))
			found = []Concern{{AreaAccess, Warning, "A key rotation is not finished", text}}
		}
	}
	return found
}
