package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Survey says how some members see each other.
type Survey struct {
	Text string `json:"text"`
	Rows []Row  `json:"rows"`
}

// A Row is the answer of one member.
type Row struct {
	Name   string    `json:"name"`
	Addr   string    `json:"addr"`
	RTTs   []float64 `json:"rtt_seconds"` // to the member of each row, or -1; nil without an answer
	Active int       `json:"active"`
	Digest uint32    `json:"digest"` // a hash of the active addresses
	Clock  string    `json:"clock"`
}

const sameClock = "agrees"

// Offset describes a clock that is ahead of ours. The measurement may be wrong by a margin.
func Offset(ahead, margin time.Duration) string {
	switch {
	case ahead.Abs()-margin < time.Second:
		return sameClock
	case ahead > 0:
		return span(ahead) + " ahead"
	}
	return span(ahead.Abs()) + " behind"
}

// Compare returns the survey with these answers.
func Compare(rows []Row) Survey {
	var silent, cuts, clocks []string
	digests := make(map[uint32]bool)
	for _, r := range rows {
		if r.RTTs == nil {
			silent = append(silent, r.Name)
			continue
		}
		digests[r.Digest] = true
		if r.Clock != sameClock {
			clocks = append(clocks, r.Name+" is "+r.Clock)
		}
		for i, rtt := range r.RTTs {
			if rtt < 0 && rows[i].RTTs != nil {
				cuts = append(cuts, r.Name+" → "+rows[i].Name)
			}
		}
	}
	if len(rows)-len(silent) < 2 {
		return Survey{Rows: rows, Text: either(silent, "%s did not answer. ", "") + "There are too few answers to compare."}
	}
	return Survey{Rows: rows, Text: strings.Join([]string{
		either(silent, "%s did not answer.", count(len(rows), "member")+" answered."),
		either(cuts, "Pings failed: %s.", "All that answered reach each other."),
		plural(len(digests), "They list the same active members.", "They list different active members."),
		either(clocks, "Clocks differ: %s.", "Their clocks agree."),
	}, " ")}
}

func either(names []string, some, none string) string {
	if len(names) == 0 {
		return none
	}
	return fmt.Sprintf(some, list(names))
}

// Sample returns some active members, sorted by group: this agent, those with the latest episodes,
// and then members of each group in turn.
func (s *Scene) Sample(most int) []Member {
	var chosen []Member
	add := func(m Member, limit int) {
		if len(chosen) < limit && m.active() && !slices.ContainsFunc(chosen, func(c Member) bool { return c.Addr == m.Addr }) {
			chosen = append(chosen, m)
		}
	}
	add(s.self, most)
	for _, at := range latestFirst(s.episodes) {
		add(s.byAddr[at], most/3)
	}
	key := s.groupKey()
	for turn := 1; turn <= most; turn++ {
		seen := make(map[string]int)
		for _, m := range s.members {
			if m.active() && seen[m.Tags[key]] < turn {
				seen[m.Tags[key]]++
				add(m, most)
			}
		}
	}
	slices.SortFunc(chosen, func(a, b Member) int { return strings.Compare(a.Tags[key]+" "+a.Name, b.Tags[key]+" "+b.Name) })
	return chosen
}
