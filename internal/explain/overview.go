package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// An Agent has the status of the agent itself.
type Agent struct {
	Cluster  string
	Started  time.Time
	Problems []string
	Keys     []Key
	Health   int

	Probes, ProbesFailed, Pauses, Refutations, Renewals uint64
}

// A Key has the names of the active members that lack a key and of those that accept it, and the number that encrypt
// with it.
type Key struct {
	ID        string
	Missing   []string
	Accepting []string
	Using     int
}

// An Overview is the content of the page and of 'selkie top'.
type Overview struct {
	Time         time.Time   `json:"time"`
	Title        string      `json:"title"`
	Headline     string      `json:"headline"`
	Well         bool        `json:"well"`
	Summary      string      `json:"summary"`
	Findings     []string    `json:"findings"`
	GroupBy      string      `json:"group_by"` // the key of a tag, or empty
	Members      []Member    `json:"members"`
	Lanes        []Lane      `json:"lanes"`
	MoreLanes    int         `json:"more_lanes"`    // left out
	Services     []Share     `json:"services"`      // usable offers of all
	MoreServices int         `json:"more_services"` // left out
	Drains       []string    `json:"drains"`
	Rollout      []Share     `json:"rollout"`
	Vitals       [][2]string `json:"vitals"`
	HasLeases    bool        `json:"has_leases,omitempty"` // the page reads the voters and holders from another route, which may be slow
}

// A Share says how many active members have a version, a key or a usable service.
type Share struct {
	Name string `json:"name"`
	Have int    `json:"have"`
	Of   int    `json:"of"`
	Text string `json:"text"`
}

// Overview returns the overview of the scene.
func (s *Scene) Overview(a Agent) Overview {
	verdicts := s.verdicts()
	lanes, services := s.lanes(verdicts), s.services()
	o := Overview{
		Time:         s.now,
		Title:        fmt.Sprintf("%s · as %s sees it · %s", cmp.Or(a.Cluster, "selkie"), s.self.Name, s.now.Local().Format("15:04:05 MST")),
		Summary:      s.summary(verdicts),
		Findings:     append(a.findings(), slices.Concat(s.falseAccuser(), outages(services))...),
		GroupBy:      s.groupKey(),
		Members:      s.shownMembers(),
		Lanes:        lanes[:min(len(lanes), maxLanes)],
		MoreLanes:    max(0, len(lanes)-maxLanes),
		Services:     services[:min(len(services), maxServices)],
		MoreServices: max(0, len(services)-maxServices),
		Drains:       s.drains(),
		Rollout:      s.rollout(a.Keys),
		Vitals:       a.vitals(s.now),
	}
	o.Headline, o.Well = s.headline()
	o.Well = o.Well && (len(s.members) > 1 || len(a.Problems) == 0)
	return o
}

func (s *Scene) namesIn(state string) (names []string) {
	for _, m := range s.members {
		if m.shownState() == state {
			names = append(names, m.Name)
		}
	}
	return names
}

func (s *Scene) headline() (text string, well bool) {
	downs, suspects := s.namesIn(down), s.namesIn(suspect)
	all := len(s.members) - len(s.namesIn(left)) - len(s.namesIn(moved))
	switch {
	case all > 2 && len(downs)+len(suspects) == all-1:
		return s.self.Name + " reaches no other member", false
	case len(downs) >= minIncident:
		addrs := make(map[string]bool)
		for _, m := range s.members {
			if m.shownState() == down {
				addrs[m.Addr] = true
			}
		}
		_, phrase := s.commonTag(addrs)
		return fmt.Sprintf("%s of %s members are down%s", number(len(downs)), number(all), phrase), false
	case len(downs) > 0:
		return are(downs, down), false
	case len(suspects) > 0:
		return are(suspects, "suspected"), false
	case all <= 1:
		return "This agent is alone", true
	}
	return fmt.Sprintf("All %s members are alive%s", number(all), s.recentMoves()), true
}

func (s *Scene) summary(verdicts []verdict) string {
	in := func(state string) string { return number(len(s.namesIn(state))) }
	text := fmt.Sprintf("%s alive, %s suspect, %s down, %s left", in(alive), in(suspect), in(down), in(left))
	if len(s.namesIn(moved)) > 0 {
		text += ", " + in(moved) + " moved"
	}
	if drained := len(s.drained()); drained > 0 {
		text += " · " + number(drained) + " drained"
	}
	if len(verdicts) == 0 {
		return text
	}
	wrongs := 0
	for _, v := range verdicts {
		if v.judge().Word == wrong {
			wrongs++
		}
	}
	text = fmt.Sprintf("%s · %s detected since %s", text, count(len(verdicts), "failure"), clock(verdicts[0].Down))
	if wrongs > 0 {
		text += ", including " + count(wrongs, "false alarm")
	}
	return text
}

func (a Agent) findings() []string {
	all := []string{}
	for _, p := range a.Problems {
		all = append(all, "This agent reports: "+p)
	}
	if a.Health > 2 {
		all = append(all, fmt.Sprintf("This agent has a local health score of %d. Its machine is slow, or its network loses packets.", a.Health))
	}
	return all
}

func (a Agent) vitals(now time.Time) [][2]string {
	return [][2]string{
		{"up", span(now.Sub(a.Started))},
		{"failed probes", fmt.Sprintf("%d of %d", a.ProbesFailed, a.Probes)},
		{"health score", fmt.Sprint(a.Health)},
		{"pauses", fmt.Sprint(a.Pauses)},
		{"refutations", fmt.Sprint(a.Refutations)},
		{"renewals", fmt.Sprint(a.Renewals)},
	}
}

func (s *Scene) groupKey() string { return firstKey(s.members, "zone", "az", "region", "dc", "rack") }

// firstKey returns the first of some keys that a member has as a tag.
func firstKey(members []Member, keys ...string) string {
	for _, key := range keys {
		if slices.ContainsFunc(members, func(m Member) bool { return m.Tags[key] != "" }) {
			return key
		}
	}
	return ""
}

func (s *Scene) rollout(keys []Key) []Share {
	active := slices.DeleteFunc(slices.Clone(s.members), func(m Member) bool { return !m.active() })
	all := shares(active, func(m Member) string { return "selkie " + cmp.Or(m.Version, unknown) })
	if key := firstKey(active, "version", "release", "build", "image"); key != "" {
		all = append(all, shares(active, func(m Member) string { return m.describeTag(key) })...)
	}
	for _, k := range keys[:min(len(keys), maxShares)] {
		text := fmt.Sprintf("It is the primary key of %s.", count(k.Using, "member"))
		switch {
		case len(k.Missing) > 0 && len(k.Accepting) > 0 && k.Using == 0: // it may be the old key
			text += " " + are(k.Missing, "without it.") + " " + list(k.Accepting) + plural(len(k.Accepting), " accepts it.", " accept it.")
		case len(k.Missing) > 0:
			text += " " + are(k.Missing, "without it.")
		}
		all = append(all, Share{"key " + k.ID, max(0, len(active)-len(k.Missing)), len(active), text})
	}
	return all
}

// describeTag says that a value is a tag. A bare "version" would be taken for that of selkie.
func (m Member) describeTag(key string) string {
	if m.Tags[key] == "" {
		return "no tag " + key
	}
	return "tag " + key + "=" + m.Tags[key]
}

const maxShares = 8

// shares returns the most common values among members.
func shares(members []Member, value func(Member) string) []Share {
	names := make(map[string][]string)
	for _, m := range members {
		v := value(m)
		names[v] = append(names[v], m.Name)
	}
	all := []Share{}
	for _, v := range slices.Sorted(maps.Keys(names)) {
		all = append(all, Share{v, len(names[v]), len(members), list(names[v])})
	}
	slices.SortStableFunc(all, func(a, b Share) int { return b.Have - a.Have })
	return all[:min(len(all), maxShares)]
}
