// Package explain keeps the history of members, and puts it into sentences. The log,
// the commands, the admin API and the page all use these sentences.
//
// Names and tags are used as they are given. The caller makes them short and printable.
package explain

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// The states of a member.
const (
	alive   = "alive"
	suspect = "suspect"
	down    = "down"
	left    = "left"
)

// Limits of a history. The oldest entries are dropped.
const (
	maxMembers  = 4096
	maxEpisodes = 8 // of one member
	maxAccusers = 8 // of one episode
)

// A Member is a member as an agent sees it.
type Member struct {
	Name        string            `json:"name"`
	Addr        string            `json:"addr"`
	State       string            `json:"state"`
	Tags        map[string]string `json:"tags,omitempty"`
	Version     string            `json:"version,omitempty"`
	Self        bool              `json:"self,omitempty"`
	MovedTo     string            `json:"moved_to,omitempty"` // [MarkMoves] sets this to the member's new address.
	Services    []Offer           `json:"services,omitempty"`
	Drained     string            `json:"drained,omitempty"` // A drained active member has "drained" and the reason here.
	Generation  uint64            `json:"-"`
	Incarnation uint64            `json:"-"`
	Since       time.Time         `json:"-"`
	Cause       *Cause            `json:"-"`

	BeganEarlier bool `json:"-"` // The member may have been down or left long before Since.
	NeverMet     bool `json:"-"` // The member was already down when the agent joined.
}

func (m Member) active() bool { return m.State == alive || m.State == suspect }

// predates reports whether the member entered its state well before this agent learnt of it at the
// given time, as the saved state or another member has said.
func (m Member) predates(learnt time.Time) bool {
	return !m.Since.IsZero() && learnt.Sub(m.Since) > time.Second
}

// A Cause is the evidence against a member.
type Cause struct {
	Proof     string    `json:"proof,omitempty"`
	Accusers  []string  `json:"accusers,omitempty"` // addresses, in the order in which we learnt of them
	LastHeard time.Time `json:"last_heard,omitzero"`
	Probe     Probe     `json:"probe,omitzero"`
}

// A Probe is a failed probe of this agent.
type Probe struct {
	Time    time.Time `json:"time"`
	Helpers int       `json:"helpers"`
	Nacks   int       `json:"nacks"`
	Stream  bool      `json:"stream"`
}

// add adds later evidence.
func (c *Cause) add(later Cause) {
	if c.Proof == "" || later.Proof != "silent" {
		c.Proof = later.Proof
	}
	for _, at := range later.Accusers {
		if len(c.Accusers) < maxAccusers && !slices.Contains(c.Accusers, at) {
			c.Accusers = append(slices.Clip(c.Accusers), at)
		}
	}
	if !later.LastHeard.IsZero() {
		c.LastHeard = later.LastHeard
	}
	if !later.Probe.Time.IsZero() {
		c.Probe = later.Probe
	}
}

// An Episode is a time in which a member was not alive, or a restart.
type Episode struct {
	Name        string    `json:"name"`
	Generation  uint64    `json:"generation"`
	Incarnation uint64    `json:"incarnation"`
	From        time.Time `json:"from"`
	Down        time.Time `json:"down,omitzero"`
	End         time.Time `json:"end,omitzero"`
	Removed     time.Time `json:"-"`                         // At this time a member that was down was listed as left.
	Next        uint64    `json:"next_generation,omitempty"` // at the end
	Left        bool      `json:"left,omitempty"`
	Gap         bool      `json:"gap,omitempty"` // this agent started after the beginning
	Cause
	Bounds // If the member was declared down, the beginning is the time of that.
}

func (e Episode) open() bool     { return e.End.IsZero() }
func (e Episode) declared() bool { return !e.Down.IsZero() }

// endsWith reports whether a record ends the episode. An old record does not end a verdict.
func (e Episode) endsWith(m Member) bool {
	switch {
	case m.Generation > e.Generation:
		return true
	case e.declared() || e.Left:
		return m.active() && m.Incarnation > e.Incarnation
	}
	return m.State == alive
}

// update applies a record of the member that is not alive.
func (e *Episode) update(now time.Time, m Member) {
	e.Incarnation = max(e.Incarnation, m.Incarnation)
	if m.State == left && e.declared() && !e.Left {
		e.Removed = now
	}
	e.Left = e.Left || m.State == left
	if m.Cause != nil && !e.declared() {
		e.add(*m.Cause)
	}
	if m.State == down && !e.declared() {
		e.Down = now
	}
	if m.State == down && m.Cause != nil && m.predates(e.Down) {
		e.add(*m.Cause)
		e.Down = m.Since
	}
	if !m.active() && m.predates(e.From) {
		e.From = m.Since
		e.Gap = true
	}
	// Only the record that has given the episode its time can tell whether that is a bound.
	if !m.active() && !m.Since.IsZero() && m.Since.Sub(cmp.Or(e.Down, e.From)).Abs() <= time.Second {
		e.BeganEarlier = m.BeganEarlier
	}
}

// close ends the episode with a record of the member's return. If that happened before this agent
// started, the start of the member's process is the best bound that there is.
func (e *Episode) close(now, agentStart time.Time, m Member) {
	e.End = now
	e.Next = m.Generation
	began := time.UnixMilli(int64(e.Next))
	isSeen := e.newProcess() && !began.Before(agentStart) && !began.After(now)
	e.EndedEarlier = e.Gap && !isSeen
	// The other member's clock may be behind, so its time has to fit the known ones.
	if e.EndedEarlier && e.newProcess() && began.Before(agentStart) && began.After(cmp.Or(e.Down, e.From)) {
		e.End = began
	}
}

// restart returns the episode of a member that has replaced an active generation of itself after
// some earlier episodes. Just after its start, the agent knows that generation from its saved
// state.
func (h *History) restart(now time.Time, m Member, replaced uint64, earlier []Episode) Episode {
	e := Episode{Name: m.Name, Generation: replaced, Gap: now.Sub(h.started) < joinTime}
	if len(earlier) > 0 {
		e.From = latest(earlier).End
	}
	e.close(now, h.started, m)
	e.From = e.End
	e.BeganEarlier = e.EndedEarlier
	e.Gap = e.EndedEarlier
	return e
}

// A History has the latest episodes of each member. The zero value is empty. Any goroutine may use it.
type History struct {
	mu      sync.Mutex
	byAddr  map[string][]Episode // oldest first; a slice is replaced, never changed
	changes uint64
	started time.Time // The first record, which is the agent's own, came at this time.
}

// Note takes the new record of a member. replaced is the generation of the active member that it
// replaces, or 0. Note returns the judgement if the member is back after it was declared down.
func (h *History) Note(now time.Time, m Member, replaced uint64) (judgement string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.started = cmp.Or(h.started, now)
	if m.Self {
		return ""
	}
	all := slices.Clone(h.byAddr[m.Addr])
	switch last := len(all) - 1; {
	case last >= 0 && all[last].open():
		e := &all[last]
		if m.Generation < e.Generation {
			return "" // a record of an earlier process
		}
		if !e.endsWith(m) {
			e.update(now, m)
			h.set(m.Addr, all)
			return ""
		}
		e.close(now, h.started, m)
		if e.declared() {
			judgement = e.judge().Text
		}
	case replaced != 0:
		all = append(all, h.restart(now, m, replaced, all))
	case m.Cause == nil:
		return ""
	}
	if m.Cause != nil {
		e := Episode{Name: m.Name, Generation: m.Generation, From: now}
		e.update(now, m)
		all = append(all, e)
	}
	h.set(m.Addr, all)
	return judgement
}

// set stores the episodes of a member within the limits. Old suspicions are dropped before old verdicts.
func (h *History) set(addr string, all []Episode) {
	for len(all) > maxEpisodes {
		i := max(0, slices.IndexFunc(all[:maxEpisodes/2], func(e Episode) bool { return !e.declared() }))
		all = slices.Delete(all, i, i+1)
	}
	if h.byAddr == nil {
		h.byAddr = make(map[string][]Episode)
	}
	if h.byAddr[addr] == nil && len(h.byAddr) >= maxMembers {
		for _, at := range latestFirst(h.byAddr)[maxMembers*15/16:] {
			delete(h.byAddr, at)
		}
	}
	h.byAddr[addr] = all
	h.changes++
}

func latest(all []Episode) Episode { return all[len(all)-1] }

// latestFirst returns the addresses, sorted by their latest episode.
func latestFirst(byAddr map[string][]Episode) []string {
	addrs := slices.Sorted(maps.Keys(byAddr))
	slices.SortStableFunc(addrs, func(a, b string) int { return latest(byAddr[b]).From.Compare(latest(byAddr[a]).From) })
	return addrs
}

// Forget drops the episodes of a member.
func (h *History) Forget(addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.byAddr, addr)
	h.changes++
}

// Changes returns a number that grows with each change.
func (h *History) Changes() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changes
}

func (h *History) episodes() map[string][]Episode {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.byAddr)
}
