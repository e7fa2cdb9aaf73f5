package explain

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// maxPeriods is how many periods of failure, outage or drain an [Activity] keeps.
const maxPeriods = 1024

// An Activity records when endpoints failed, when services had no usable endpoint, and when members
// were drained. Unlike a [History], it is not saved. The zero value is empty. Any goroutine may use
// it.
type Activity struct {
	mu       sync.Mutex
	members  map[string]Member // The key is the address. Only members that are drained or have offers are kept.
	services map[string]Tally  // The key is the service's name.
	periods  []period          // The oldest period comes first.
}

// A subject is what a period is about: a member, a service, or an endpoint of a service on a
// member.
type subject struct{ member, service, endpoint string }

// A period is a time in which a subject was in trouble or was drained.
type period struct {
	subject
	word      string // The word is failing, drained or outage.
	name      string // The member had this name.
	reason    string // This is the latest reason.
	from, end time.Time
	Bounds
}

const (
	failing = "failing"
	drained = "drained"
	outage  = "outage"
)

// Note records a member's current services and drain state. Passing a Member with only Addr set
// forgets that member.
func (a *Activity) Note(now time.Time, m Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.members[m.Addr]
	if before.Drained == m.Drained && slices.Equal(before.Services, m.Services) {
		return
	}
	if a.members == nil {
		a.members = make(map[string]Member)
		a.services = make(map[string]Tally)
	}
	m.Services = cloneOffers(m.Services)
	a.members[m.Addr] = m
	if m.Drained == "" && len(m.Services) == 0 {
		delete(a.members, m.Addr)
	}
	// What the agent learns just after it has met a member may have happened long ago.
	at := moment{now, m.State == alive && now.Sub(m.Since) < joinTime}
	was, is := troublesOf(before), troublesOf(m)
	for _, p := range was {
		if !slices.ContainsFunc(is, p.continues) {
			a.end(p.subject, at)
		}
	}
	for _, p := range is {
		if !slices.ContainsFunc(was, p.continues) {
			p.BeganEarlier = p.word == failing && !before.serves(p.subject)
			a.begin(p, at)
		} else if ongoing := a.ongoing(p.subject); ongoing != nil {
			ongoing.reason = p.reason
		}
	}
	a.recount(before.Services, m.Services, at)
}

// A moment is when the agent has learnt of a change.
type moment struct {
	time    time.Time
	isBound bool // The change may have happened long before.
}

// serves reports whether the member has an endpoint, and that is usable. Only then does the agent
// see the beginning of its failure: the first check after a start may find an old one.
func (m Member) serves(s subject) bool {
	return slices.ContainsFunc(m.Services, func(o Offer) bool { return o.Name == s.service && o.Addr == s.endpoint && o.Unusable == "" })
}

// cloneOffers copies offers with their names and reasons. Those are substrings of a member's
// metadata, and would keep each old version of it in memory.
func cloneOffers(offers []Offer) []Offer {
	clones := slices.Clone(offers)
	for i, o := range offers {
		clones[i].Name = strings.Clone(o.Name)
		clones[i].Unusable = strings.Clone(o.Unusable)
	}
	return clones
}

func (p period) continues(other period) bool {
	return p.subject == other.subject && p.word == other.word
}

// troublesOf returns a period for the drain of a member, or else for each of its failing or drained
// offers.
func troublesOf(m Member) (all []period) {
	if m.Drained != "" {
		return []period{{subject: subject{member: m.Addr}, word: drained, name: m.Name, reason: m.Drained}}
	}
	for _, o := range m.Services {
		p := period{subject: subject{m.Addr, o.Name, o.Addr}, word: failing, name: m.Name, reason: o.Unusable}
		if o.Drained {
			p.word = drained
		}
		if o.Fails || o.Drained {
			all = append(all, p)
		}
	}
	return all
}

// recount replaces the offers of a member in the tallies. An outage begins when a service loses its
// last usable endpoint, so a service that is only starting has no outage, and neither does a fully
// drained one.
func (a *Activity) recount(old, current []Offer, at moment) {
	before := make(map[string]Tally)
	add := func(offers []Offer, n int) {
		for _, o := range offers {
			t := a.services[o.Name]
			if _, isSeen := before[o.Name]; !isSeen {
				before[o.Name] = t
			}
			t.Add(o, n)
			a.services[o.Name] = t
		}
	}
	add(old, -1)
	add(current, 1)
	for name, was := range before {
		switch is := a.services[name]; {
		case is.isOut() && was.serving > 0:
			a.begin(period{subject: subject{service: name}, word: outage}, at)
		case was.isOut() && !is.isOut():
			a.end(subject{service: name}, at)
		}
		if a.services[name].offered == 0 {
			delete(a.services, name)
		}
	}
}

// begin adds a period. To make room, it drops the oldest one that has ended, or else the oldest.
func (a *Activity) begin(p period, at moment) {
	if len(a.periods) >= maxPeriods {
		i := max(0, slices.IndexFunc(a.periods, func(p period) bool { return !p.end.IsZero() }))
		a.periods = slices.Delete(a.periods, i, i+1)
	}
	p.from = at.time
	p.BeganEarlier = p.BeganEarlier || at.isBound
	a.periods = append(a.periods, p)
}

func (a *Activity) end(s subject, at moment) {
	if p := a.ongoing(s); p != nil {
		p.end = at.time
		p.EndedEarlier = at.isBound
	}
}

// ongoing returns the period of a subject that has not ended, or nil.
func (a *Activity) ongoing(s subject) *period {
	for i, p := range slices.Backward(a.periods) {
		if p.subject == s && p.end.IsZero() {
			return &a.periods[i]
		}
	}
	return nil
}

// A sequel is what has become of an endpoint since its failure or its drain ended.
type sequel struct {
	word   string // The word labels the lane of the service.
	clause string // The clause says why the endpoint takes no calls. It is empty if it does.
}

var (
	recovered  = sequel{word: "recovered"}
	memberDown = sequel{down, "its member is down"}
	withdrawn  = sequel{"withdrawn", "it is no longer offered"}
)

// sequelOf returns the present state of an endpoint whose period has ended. A period also ends when
// the member stops reporting the trouble, as it does when it dies.
func (a *Activity) sequelOf(s subject) sequel {
	a.mu.Lock()
	defer a.mu.Unlock()
	offers := a.members[s.member].Services
	i := slices.IndexFunc(offers, func(o Offer) bool { return o.Name == s.service && o.Addr == s.endpoint })
	switch {
	case i < 0:
		return withdrawn
	case offers[i].Down:
		return memberDown
	case offers[i].Unusable != "":
		return sequel{"not usable", "it is not usable (" + offers[i].Unusable + ")"}
	}
	return recovered
}

// isServed reports whether some endpoint of a service takes calls.
func (a *Activity) isServed(service string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.services[service].serving > 0
}

func (a *Activity) all() []period {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.periods)
}
