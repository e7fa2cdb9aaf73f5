package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A Scene is a cluster and its history at one moment.
type Scene struct {
	// Refused has the addresses whose packets the agent refuses.
	Refused []string
	// Activity is the history of service failures and drains. It may be nil.
	Activity *Activity

	now      time.Time
	self     Member
	members  []Member
	byAddr   map[string]Member
	episodes map[string][]Episode
}

// Scene returns the scene with these members. It keeps the slice. Members that are gone and have
// no name get the one in the history.
func (h *History) Scene(now time.Time, members []Member) *Scene {
	s := &Scene{now: now, members: members, byAddr: make(map[string]Member, len(members)), episodes: h.episodes()}
	for i, m := range members {
		if all := s.episodes[m.Addr]; all != nil && m.Name == m.Addr && !m.active() {
			members[i].Name = latest(all).Name
		}
	}
	markMoves(members, s.episodes)
	for _, m := range members {
		if s.byAddr[m.Addr] = m; m.Self {
			s.self = m
		}
	}
	return s
}

func (s *Scene) name(addr string) string {
	if all := s.episodes[addr]; all != nil {
		return cmp.Or(s.byAddr[addr].Name, latest(all).Name)
	}
	return cmp.Or(s.byAddr[addr].Name, addr)
}

func (s *Scene) accusers(e Episode) (names []string) {
	for _, at := range e.Accusers {
		if at == s.self.Addr {
			names = append(names, "this agent")
		} else {
			names = append(names, s.name(at))
		}
	}
	return names
}

// refusal returns a further sentence about a member that is down, if its packets were refused.
func (s *Scene) refusal(addr string) string {
	if s.byAddr[addr].State != down || !slices.Contains(s.Refused, addr) {
		return ""
	}
	return " Packets from its address were refused: check its key, cluster and version."
}

// A Why is the history of one member, the latest episode first.
type Why struct {
	Addr     string    `json:"addr"`
	Text     string    `json:"text"`
	Episodes []Account `json:"episodes"`
}

// An Account is an episode with its sentences.
type Account struct {
	Judgement
	Episode
	Steps []Step `json:"steps"`
}

// A Step is a moment of an episode.
type Step struct {
	Time  time.Time `json:"time"`
	Clock string    `json:"clock"`
	Text  string    `json:"text"`
	// Earlier says that the step may have happened long before its time.
	Earlier bool `json:"earlier,omitempty"`
}

// Why returns the history of the member with an address or a name, including its episodes at earlier addresses.
func (s *Scene) Why(member string) (_ Why, ok bool) {
	addr, ok := s.find(member)
	w := Why{Addr: addr, Text: addr, Episodes: []Account{}}
	if name := s.name(addr); name != addr {
		w.Text = fmt.Sprintf("%s (%s)", name, addr)
	}
	if m, listed := s.byAddr[addr]; listed {
		since := s.lasted(m)
		if all := s.episodes[addr]; m.State == left && all != nil && latest(all).declared() {
			w.Text += fmt.Sprintf(" was down, and has been listed as left for %s.", since)
		} else if m.State == left {
			w.Text += fmt.Sprintf(" left %s ago.", since)
		} else {
			w.Text += fmt.Sprintf(" is %s, for %s.", m.State, since) + s.refusal(addr)
		}
		w.Text += s.move(addr)
	} else {
		w.Text += " is no longer listed."
	}
	w.Episodes = append(w.Episodes, s.accounts(addr)...)
	origins := s.origins(addr)
	for _, m := range origins[:min(len(origins), maxEpisodes)] {
		w.Episodes = append(w.Episodes, s.accounts(m.Addr)...)
	}
	if len(w.Episodes) == 0 {
		w.Text += " This agent has no record of a suspicion."
	}
	return w, ok
}

// lasted says for how long a member has been in its state. This agent knows only a lower bound if
// it has not seen the beginning.
func (s *Scene) lasted(m Member) string {
	since, isBound := m.Since, m.BeganEarlier || s.wasMetLate(m)
	if all := s.episodes[m.Addr]; isBound && m.State == down && all != nil {
		if e := latest(all); e.open() && e.Generation == m.Generation && e.declared() && e.Down.Before(since) {
			since = e.Down
		}
	}
	if isBound {
		return "at least " + span(s.now.Sub(since))
	}
	return span(s.now.Sub(since))
}

// wasMetLate reports whether an alive member had been running for some time when this agent first
// listed it.
func (s *Scene) wasMetLate(m Member) bool {
	if m.State != alive || m.Self || m.Since.Sub(time.UnixMilli(int64(m.Generation))) < joinTime {
		return false
	}
	all := s.episodes[m.Addr]
	return all == nil || latest(all).EndedEarlier || m.Since.Sub(latest(all).End) > time.Second
}

// accounts describes each suspicion, failure, departure or restart of the member at addr, the latest first.
func (s *Scene) accounts(addr string) (all []Account) {
	for _, e := range slices.Backward(s.episodes[addr]) {
		j := s.judgeAt(addr, e)
		all = append(all, Account{j, e, s.steps(e, j)})
	}
	return all
}

// find returns the address of a member. If several members share the name, it prefers an active member.
func (s *Scene) find(member string) (addr string, ok bool) {
	if _, listed := s.byAddr[member]; listed || s.episodes[member] != nil {
		return member, true
	}
	for _, m := range s.members {
		if m.Name == member && m.active() {
			return m.Addr, true
		}
	}
	for _, at := range latestFirst(s.episodes) {
		if s.name(at) == member {
			return cmp.Or(s.byAddr[at].MovedTo, at), true
		}
	}
	return "", false
}

// steps lists the events of e in chronological order. It omits the cause of a failure if j already states it.
func (s *Scene) steps(e Episode, j Judgement) []Step {
	steps := []Step{}
	add := func(t time.Time, isBound bool, text string) {
		if !t.IsZero() {
			steps = append(steps, Step{t, shortClock(t, isBound), text, isBound})
		}
	}
	add(e.LastHeard, false, "its last packet reached this agent")
	add(e.Probe.Time, false, "this agent probed it "+e.Probe.paths())
	verdict := "declared down"
	if j.Word != down || e.Proof != "refused" {
		verdict += ": " + e.cause()
	}
	if names := s.accusers(e); len(names) > 0 {
		add(e.From, e.BeganEarlier, "suspected, first by "+names[0])
		verdict += "; reported by " + list(names)
	} else if e.Left && !e.declared() {
		add(e.From, e.BeganEarlier, "it left the cluster")
	}
	add(e.Down, e.BeganEarlier, verdict)
	add(e.End, e.EndedEarlier, "it is back")
	slices.SortStableFunc(steps, func(a, b Step) int { return a.Time.Compare(b.Time) })
	return steps
}

func (p Probe) paths() string {
	paths := []string{"directly"}
	if p.Helpers > 0 {
		paths = append(paths, fmt.Sprintf("through %s (%s)", count(p.Helpers, "other"), count(p.Nacks, "nack")))
	}
	if p.Stream {
		paths = append(paths, "over TCP")
	}
	return list(paths)
}

// evidence describes the accusers of a member, its last packet, and its probe.
func (s *Scene) evidence(e Episode) string {
	names := s.accusers(e)
	text := fmt.Sprintf("This agent learnt of it at %s.", clock(e.From))
	if e.Gap {
		text = fmt.Sprintf("It has been known since %s.", clock(e.From))
	}
	if e.BeganEarlier {
		text = fmt.Sprintf("That was at %s: this agent did not see it happen.", clockOrBound(e.From, true))
	}
	if len(names) > 0 {
		text = fmt.Sprintf("Reported first by %s at %s", names[0], clockOrBound(e.From, e.BeganEarlier))
		if len(names) > 1 {
			text += ", then by " + list(names[1:])
		}
		text += "."
	}
	if !e.LastHeard.IsZero() {
		text += fmt.Sprintf(" Its last packet to this agent came at %s.", clock(e.LastHeard))
	}
	if !e.Probe.Time.IsZero() {
		text += fmt.Sprintf(" This agent probed it %s.", e.Probe.paths())
	}
	return text
}
