package pinger

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file decides whom a table pings beside the members that it has hints about, and whether the
// node is cut off.

const (
	// fanout is how many further members are pinged for each silent one (rule P4).
	fanout = 4
	// memory is how long a member that is down still counts as silent, and how long the node still
	// counts as cut off after most members are back (rule P8). Members are declared down, and
	// return, one at a time.
	memory = time.Minute
)

// A sample is the random members that are pinged to find the extent of a failure.
type sample struct {
	wanted int         // wanted is how many more members to ping.
	rest   []swim.Addr // rest has the members to choose from, in random order.
}

// A cutOff says whether half of the members are silent.
type cutOff struct {
	since time.Time    // since is zero if the node is not cut off.
	until swim.Instant // The cut-off ends at this time, unless half of the members are still silent.
}

// review compares the table with the member list. It runs after each change, and at least once in a
// period.
func (t *Table) review(now swim.Instant) {
	t.reviewDue = now.Add(t.period)
	down := 0
	t.targets = slices.DeleteFunc(t.targets, func(c *target) bool {
		if t.follow(c, now) {
			if c.down != 0 {
				down++
			}
			return false
		}
		t.invalidate()
		if c.phase == silent {
			t.silent--
		}
		delete(t.byAddr, c.addr)
		return true
	})
	t.judgeCutOff(down, now)
	t.callWitnesses(now)
}

// follow updates a target from the member list, and reports whether the target stays in the table.
func (t *Table) follow(c *target, now swim.Instant) bool {
	status := t.directory.Status(c.addr)
	t.setSuspect(c, status == Suspect)
	switch {
	case status == Absent:
		return false
	case status != Down && c.down != 0:
		c.down = 0
		c.wasDown = true
		c.misses = 0
		c.due = now
	case status == Down && c.down == 0:
		c.down = now
		if c.phase != silent {
			t.markSilent(c, now)
		}
		t.invalidate() // The node has fewer peers now.
	}
	return c.down == 0 || now < c.down.Add(memory) || !t.cutOff.since.IsZero()
}

func (t *Table) setSuspect(c *target, isSuspect bool) {
	switch {
	case isSuspect && !c.isSuspect:
		t.suspects++
		t.invalidate()
	case !isSuspect && c.isSuspect:
		t.invalidate()
		t.suspects--
	}
	c.isSuspect = isSuspect
}

// judgeCutOff marks the node as cut off if at least half of the members are silent (rule P8). down
// counts the down targets.
func (t *Table) judgeCutOff(down int, now swim.Instant) {
	wasCutOff := !t.cutOff.since.IsZero()
	members := 1 + t.network.NumPeers() + down
	switch {
	case 2*t.silent >= members:
		t.cutOff.until = now.Add(memory)
		if !wasCutOff {
			t.cutOff.since = time.Now()
			t.invalidate()
		}
	case wasCutOff && (down == 0 || now >= t.cutOff.until):
		t.cutOff = cutOff{}
		t.invalidate()
	}
}

// callWitnesses schedules a ping to one endpoint of each service that has had no answer since a
// member fell silent (rule P3). It also records the answers, so that they still count when their
// witness is drained or leaves.
func (t *Table) callWitnesses(now swim.Instant) {
	var services []string
	latest := make(map[string]swim.Instant)
	for _, c := range t.targets {
		// A member that is down is no endpoint anyway, unless the node is cut off.
		if c.phase != silent || (c.down != 0 && t.cutOff.since.IsZero()) {
			continue
		}
		for service := range t.directory.Services(c.addr) {
			if latest[service] == 0 {
				services = append(services, service)
			}
			latest[service] = max(latest[service], c.Silent)
		}
	}
	witnessed := make(map[string]swim.Instant, len(services))
	t.unwitnessed = make(map[string]bool)
	for _, service := range services {
		at, answered, ok := t.bestWitness(service)
		if ok && answered < latest[service] {
			t.want(t.add(at), now)
		}
		witnessed[service] = max(t.witnessed[service], answered)
		if witnessed[service] < latest[service] {
			t.unwitnessed[service] = true
		}
	}
	if !maps.Equal(witnessed, t.witnessed) {
		t.witnessed = witnessed
		t.invalidate()
	}
}

// mayBeAwaitedWitness reports whether a member offers a service that still needs a witness.
func (t *Table) mayBeAwaitedWitness(at swim.Addr) bool {
	if len(t.unwitnessed) == 0 {
		return false
	}
	for service := range t.directory.Services(at) {
		if t.unwitnessed[service] {
			return true
		}
	}
	return false
}

// bestWitness returns the witness of a service that has answered last, because it probably answers
// again and needs no new connection. If none has answered, it prefers one that is being pinged, and
// otherwise draws one.
func (t *Table) bestWitness(service string) (best swim.Addr, answered swim.Instant, ok bool) {
	var drawn swim.Addr
	unasked := 0
	for at := range t.directory.Witnesses(service) {
		switch c := t.byAddr[at]; {
		case c == nil:
			unasked++
			if rand.IntN(unasked) == 0 {
				drawn = at
			}
		case c.phase != silent && (!ok || c.Answered > answered):
			best = at
			answered = c.Answered
			ok = true
		}
	}
	if ok {
		return best, answered, true
	}
	return drawn, 0, unasked > 0
}

// nextOfSample returns a further member to ping, if one is wanted (rule P4).
func (t *Table) nextOfSample(now swim.Instant) (swim.Addr, bool) {
	s := &t.sample
	if s.wanted == 0 {
		return swim.Addr{}, false
	}
	if t.network.AreConnectionsScarce() && t.countAnswers(now.Add(-memory)) >= fanout {
		*s = sample{}
		return swim.Addr{}, false
	}
	if at, ok := t.takeFromSample(now); ok {
		return at, true
	}
	s.rest = slices.Collect(t.network.Peers())
	rand.Shuffle(len(s.rest), func(i, j int) { s.rest[i], s.rest[j] = s.rest[j], s.rest[i] })
	at, ok := t.takeFromSample(now)
	if !ok {
		*s = sample{}
	}
	return at, ok
}

func (t *Table) takeFromSample(now swim.Instant) (swim.Addr, bool) {
	s := &t.sample
	for len(s.rest) > 0 {
		at := s.rest[0]
		s.rest = s.rest[1:]
		status := t.directory.Status(at)
		if !t.Knows(at, now) && (status == Alive || status == Suspect) {
			s.wanted--
			return at, true
		}
	}
	return swim.Addr{}, false
}

// countAnswers returns how many members have answered since the given time, and are not being
// pinged again.
func (t *Table) countAnswers(since swim.Instant) int {
	count := 0
	for _, c := range t.targets {
		if c.phase == idle && c.Answered >= since {
			count++
		}
	}
	return count
}
