package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
)

// An Agent has the status of the agent itself.
type Agent struct {
	Cluster  string
	Started  time.Time
	NotReady string // NotReady says why the agent is not ready.
	Problems []concern.Problem
	Warnings []concern.Problem
	Leases   *Leases // Leases is nil if the cluster does not use leases.
	Keys     []Key
	Health   int // Health is the local health score, where 0 is best.

	IsUninformed bool // The agent has not joined its cluster, so it may not know all endpoints.

	Probes, ProbesFailed, Pauses, Refutations, Renewals uint64
}

// A Key names the active members that lack or accept an encryption key, and counts the members that encrypt with it.
type Key struct {
	ID        string
	Missing   []string
	Accepting []string
	Using     int

	Refusing   []string // These members of Missing have announced other keys.
	Encrypting []string // These other members have announced that they encrypt with the key.
	IsPrimary  bool     // This agent encrypts with the key.
}

// An Overview is the content of the page and of 'selkie top'.
type Overview struct {
	Time  time.Time `json:"time"`
	Title string    `json:"title"`
	Health
	Well         bool        `json:"well"` // The level of health is OK.
	Summary      string      `json:"summary"`
	Findings     []string    `json:"findings"` // The findings are the texts of [Health.Details].
	GroupBy      string      `json:"group_by"` // the key of a tag, or empty
	Members      []Member    `json:"members"`
	Lanes        []Lane      `json:"lanes"`
	MoreLanes    int         `json:"more_lanes"` // left out
	Services     []Service   `json:"services"`
	MoreServices int         `json:"more_services"` // This many services are left out.
	Drains       []string    `json:"drains"`
	Rollout      []Share     `json:"rollout"`
	Vitals       [][2]string `json:"vitals"`
	HasLeases    bool        `json:"has_leases,omitempty"`
	Leases       *Leases     `json:"leases,omitempty"`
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
	verdicts, services := s.verdicts(), s.services()
	o := Overview{
		Time:         s.now,
		Title:        fmt.Sprintf("%s · as %s sees it · %s", cmp.Or(a.Cluster, "selkie"), s.self.Name, s.now.Local().Format("15:04:05 MST")),
		Health:       s.health(a, services),
		Summary:      s.summary(verdicts),
		Findings:     []string{},
		GroupBy:      s.groupKey(),
		Members:      s.shownMembers(),
		Services:     services[:min(len(services), maxServices)],
		MoreServices: max(0, len(services)-maxServices),
		Drains:       s.drains(),
		Rollout:      s.rollout(a.Keys),
		Vitals:       a.vitals(s.now),
		HasLeases:    a.Leases != nil,
		Leases:       a.Leases.shown(s.now),
	}
	o.Well = o.Level == concern.OK
	o.Lanes, o.MoreLanes = s.timeline(verdicts, a.Leases)
	for _, c := range o.Details() {
		o.Findings = append(o.Findings, c.Text)
	}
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
	text = fmt.Sprintf("%s · %s detected since %s", text, count(len(verdicts), "failure"), clockOrBound(verdicts[0].Down, verdicts[0].BeganEarlier))
	if wrongs > 0 {
		text += ", including " + count(wrongs, "false alarm")
	}
	return text
}

// vitals returns the agent's uptime and counters as label-value pairs. It omits counters of rare events that are zero.
func (a Agent) vitals(now time.Time) [][2]string {
	all := [][2]string{{"up", span(now.Sub(a.Started))}, {"failed probes", fmt.Sprintf("%d of %d", a.ProbesFailed, a.Probes)}}
	add := func(name string, n uint64) {
		if n > 0 {
			all = append(all, [2]string{name, strconv.FormatUint(n, 10)})
		}
	}
	add("health score", uint64(max(0, a.Health)))
	add("pauses", a.Pauses)
	add("times suspected", a.Refutations)
	add("times declared down", a.Renewals)
	return all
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
		case len(k.Missing) > 0 && len(k.Accepting) > 0 && k.Using == 0: // This may be the old key of a rotation.
			text += " " + are(k.Missing, "without it.") + " It is accepted by " + list(k.Accepting) + "."
		case len(k.Missing) > 0:
			text += " " + are(k.Missing, "without it.")
		}
		all = append(all, Share{"key " + k.ID, max(0, len(active)-len(k.Missing)), len(active), text})
	}
	return all
}

// describeTag formats a tag as "tag key=value", because a bare "version" would be mistaken for selkie's version.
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
