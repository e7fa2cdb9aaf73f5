package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	maxLanes    = 40
	incidentGap = 15 * time.Second // verdicts that are closer belong together
	minIncident = 3                // members
	recent      = time.Hour        // flapping and accusing count for this long
)

// A Lane is a row of the timeline: the history of a member, an incident, a service, a drain or a lease.
type Lane struct {
	Kind  LaneKind `json:"kind"`
	Name  string   `json:"name"`
	Addr  string   `json:"addr,omitempty"`
	Clock string   `json:"clock"`
	Judgement
	Cause    string `json:"cause,omitempty"` // The cause is a few words. An incident has only its evidence.
	Evidence string `json:"evidence"`
	Marks    []Mark `json:"marks"`

	at time.Time // The timeline is sorted by this time.
}

// A Mark is an episode on a lane.
type Mark struct {
	Word string    `json:"word"`
	From time.Time `json:"from"`
	Down time.Time `json:"down,omitzero"`
	End  time.Time `json:"end,omitzero"`
	Text string    `json:"text,omitempty"`
	Bounds
}

// A verdict is an episode in which the member at an address was declared down.
type verdict struct {
	addr string
	*Episode
}

// verdicts returns all verdicts, the oldest first.
func (s *Scene) verdicts() (all []verdict) {
	for addr, episodes := range s.episodes {
		for i, e := range episodes {
			if e.declared() {
				all = append(all, verdict{addr, &episodes[i]})
			}
		}
	}
	slices.SortFunc(all, func(a, b verdict) int { return cmp.Or(a.Down.Compare(b.Down), cmp.Compare(a.addr, b.addr)) })
	return all
}

func addrsOf(all []verdict) map[string]bool {
	addrs := make(map[string]bool)
	for _, v := range all {
		addrs[v.addr] = true
	}
	return addrs
}

// incidents returns the latest groups of verdicts about several members, the latest first.
func incidents(all []verdict) (groups [][]verdict) {
	end := len(all)
	for i := end - 1; i >= 0 && len(groups) < maxLanes/4; i-- {
		if i > 0 && all[i].Down.Sub(all[i-1].Down) < incidentGap {
			continue
		}
		if len(addrsOf(all[i:end])) >= minIncident {
			groups = append(groups, all[i:end])
		}
		end = i
	}
	return groups
}

// commonTag returns the tag that nearly all of some members have, and few others. Other members
// that have left or moved do not count: after a deployment they may outnumber the rest.
func (s *Scene) commonTag(addrs map[string]bool) (tag, phrase string) {
	all, hits := make(map[string]int), make(map[string]int)
	members := 0
	for _, m := range s.members {
		if (m.State == left || m.MovedTo != "") && !addrs[m.Addr] {
			continue
		}
		members++
		for key, value := range m.Tags {
			if all[key+"="+value]++; addrs[m.Addr] {
				hits[key+"="+value]++
			}
		}
	}
	for _, t := range slices.Sorted(maps.Keys(hits)) {
		if n := hits[t]; n > hits[tag] && all[t] < members && n*10 >= len(addrs)*9 && n*2 > all[t] {
			tag = t
		}
	}
	switch hits[tag] {
	case 0:
		return "", ""
	case len(addrs):
		return tag, ", all with " + tag
	}
	return tag, ", nearly all with " + tag
}

func (s *Scene) incidentLane(group []verdict) Lane {
	addrs, n := addrsOf(group), len(group)
	tag, phrase := s.commonTag(addrs)
	mark := Mark{From: group[0].From, Down: group[0].Down}
	words, ended := make(map[string]int), 0
	for _, v := range group {
		word := s.judgeAt(v.addr, *v.Episode).Word
		words[word]++
		isStillAway := word == down || word == left
		if word == right || isStillAway && v.Proof == "refused" {
			ended++
		}
		if end := s.endAt(v.addr, *v.Episode); end.After(mark.End) {
			mark.End = end
			mark.EndedEarlier = v.EndedEarlier
		}
		mark.BeganEarlier = mark.BeganEarlier || v.BeganEarlier
	}
	l := Lane{Kind: LaneMember, Name: cmp.Or(tag, count(len(addrs), "member")), Clock: shortClock(mark.Down, mark.BeganEarlier), at: group[n-1].Down}
	l.Text = fmt.Sprintf("%s were declared down within %s%s.", count(len(addrs), "member"), span(group[n-1].Down.Sub(mark.Down)), phrase)
	if mark.BeganEarlier {
		l.Text = fmt.Sprintf("%s were declared down at %s%s.", count(len(addrs), "member"), clockOrBound(group[n-1].Down, true), phrase)
	}
	switch {
	case words[moved]*2 > n:
		l.Word = moved
		l.Evidence = fmt.Sprintf("They were replaced: %d came back under their names at other addresses.", words[moved])
	case ended*2 > n:
		l.Word, l.Evidence = right, fmt.Sprintf("Crashes: %d of the processes had ended.", ended)
	case words[wrong]*2 > n:
		l.Word, l.Evidence = wrong, fmt.Sprintf("A partition or a pause: %d of the processes came back.", words[wrong])
	case words[down]*2 > n:
		l.Evidence = fmt.Sprintf("This may be a partition, or machines that are off. This agent is on the side with %s.", count(len(s.namesIn(alive)), "alive member"))
	default:
		l.Word, l.Evidence = unknown, "No common cause is known."
	}
	if words[down]*2 > n {
		l.Word, mark.End = down, time.Time{}
		mark.EndedEarlier = false
	}
	mark.Word = l.Word
	l.Marks = []Mark{mark}
	return l
}

func (s *Scene) memberLane(addr string) Lane {
	all := s.episodes[addr]
	last := latest(all)
	l := Lane{Kind: LaneMember, Name: s.name(addr), Addr: addr, at: last.From, Judgement: s.judgeAt(addr, last), Cause: last.cause(), Evidence: s.evidence(last)}
	l.Clock = shortClock(last.From, last.BeganEarlier)
	l.Text += s.refusal(addr)
	var flaps []time.Time
	for _, e := range all {
		l.Marks = append(l.Marks, Mark{Word: s.judgeAt(addr, e).Word, From: e.From, Down: e.Down, End: s.endAt(addr, e), Bounds: e.Bounds})
		if !e.Left && s.now.Sub(e.From) < recent {
			flaps = append(flaps, e.From)
		}
	}
	if len(flaps) >= 3 {
		l.Text = fmt.Sprintf("It flaps: at least %d times since %s. %s", len(flaps), clock(flaps[0]), l.Text)
		if !last.open() {
			l.Word = "flaps"
		}
	}
	return l
}

// lanes returns the incidents, then members with verdicts, then the others. The members of a
// large incident have no lanes of their own, unless they flap.
func (s *Scene) lanes(verdicts []verdict) []Lane {
	lanes, covered := []Lane{}, make(map[*Episode]bool)
	for _, group := range incidents(verdicts) {
		lanes = append(lanes, s.incidentLane(group))
		for _, v := range group {
			covered[v.Episode] = len(group) > maxLanes/4
		}
	}
	var minor []Lane
	for _, addr := range latestFirst(s.episodes) {
		switch all := s.episodes[addr]; {
		case covered[&all[len(all)-1]] && len(all) < 3:
		case len(all) >= 3 || slices.ContainsFunc(all, Episode.declared):
			lanes = append(lanes, s.memberLane(addr))
		default:
			minor = append(minor, s.memberLane(addr))
		}
	}
	return append(lanes, minor...)
}

// falseAccuser returns a finding if one member began most of the recent false suspicions.
func (s *Scene) falseAccuser() []string {
	accused, all := make(map[string]int), 0
	for _, episodes := range s.episodes {
		by := make(map[string]bool)
		for _, e := range episodes {
			if e.wasFalse() && len(e.Accusers) > 0 && s.now.Sub(e.From) < recent {
				by[e.Accusers[0]] = true
			}
		}
		for at := range by {
			accused[at]++
			all++
		}
	}
	for at, n := range accused {
		if n >= 3 && n*2 > all {
			return []string{fmt.Sprintf("%s suspected %s that were alive. Check its machine and its network first.", s.name(at), count(n, "member"))}
		}
	}
	return nil
}
