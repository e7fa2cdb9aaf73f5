package pinger

import (
	"iter"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A Status says what the member list knows about an address.
type Status uint8

// The statuses.
const (
	// Absent means that the address is not worth pinging. The member has left, moved or been
	// forgotten, or its process is proven gone.
	Absent Status = iota
	// Alive and Suspect are the states of an active member.
	Alive
	Suspect
	// Down means that the member was declared down for its silence, of which this node may be the
	// cause.
	Down
)

// A Directory tells a table about the other members.
type Directory interface {
	Status(at swim.Addr) Status
	// Services returns the names of the services that a member offers.
	Services(at swim.Addr) iter.Seq[string]
	// Witnesses returns the active members whose answers show that a service has a reachable
	// endpoint.
	Witnesses(service string) iter.Seq[swim.Addr]
}

// A Network sends the pings of a table.
type Network interface {
	// Peers returns the other active members, and NumPeers counts them.
	Peers() iter.Seq[swim.Addr]
	NumPeers() int
	// Send sends a ping, and returns how long its answer may take.
	Send(Ping) time.Duration
	// Log reports that a member has become silent, or answers again.
	Log(at swim.Addr, isSilent bool)
	// IsBusy reports whether the node has no time for work that can be put off.
	IsBusy() bool
	// AreConnectionsScarce reports whether a ping usually costs a handshake.
	AreConnectionsScarce() bool
}

// A Ping is one try to reach a member.
type Ping struct {
	To swim.Addr
	// Time is when the ping is sent. The answer repeats it.
	Time swim.Instant
	// Try is 1 for the first ping since the latest answer.
	Try int
	// Silent is a member that the sender cannot reach, or zero. It is a hint for the receiver
	// (rule P1).
	Silent swim.Addr
}

// UsesStream reports whether the ping also goes over a stream, in case only datagrams are blocked.
func (p Ping) UsesStream() bool { return p.Try%streamInterval == streamTry }

const (
	// A member is silent after this many pings in a row without an answer (rule P2).
	silentMisses, firstSilentMisses = 5, 8
	// The third unanswered ping in a row also goes over a stream, and so does every eighth from
	// then on.
	streamTry, streamInterval = 3, 8
	// returnAnswers is how many answers in a row end the silence of a member (rule P6).
	returnAnswers = 3
	// rejoinPeriods is how many periods the remaining down members get to rejoin after the first
	// one returns (rule P7).
	rejoinPeriods = 5
	// silentRate is how many pings in a period go to silent members, at most (rule P6).
	silentRate = 8
	// At most maxOpen members are pinged at a time, apart from the silent ones (rule P5).
	maxOpen, maxOpenWhileBusy = 12, 4
)

// A phase says what a table does about a member.
type phase uint8

const (
	idle    phase = iota // The member has answered, and gets no further ping.
	waiting              // The member is pinged once it is due and there is room.
	open                 // The member is pinged until it answers or becomes silent.
	silent               // The member is pinged now and then, unless it is down.
)

// A target is a member that was pinged since the trouble began.
type target struct {
	catalog.Finding
	addr  swim.Addr
	phase phase
	// due is when the next ping may be sent, and sent is when the latest one was.
	due, sent swim.Instant
	// The target becomes idle only by answering a ping that was sent at or after wanted.
	wanted swim.Instant
	// An answer counts as evidence only if its ping was sent at or after trusted (rule P7).
	trusted swim.Instant
	// down is when the member was found to be down, or zero while it is active.
	down      swim.Instant
	isSuspect bool
	// wasDown says that the member is active again, but still silent.
	wasDown bool
	// misses counts the pings since the latest answer. answers counts a silent member's consecutive
	// answers.
	misses, answers int
}

// seemsReachable reports whether a target has been pinged, and has not missed two answers in a row
// (rule E4).
func (c *target) seemsReachable() bool {
	return c.sent != 0 && c.phase != silent && c.misses < streamTry
}

// A Table has the members that were pinged since the trouble began. It has at most one target for
// each listed member, and is empty in a healthy cluster.
type Table struct {
	directory Directory
	network   Network
	period    time.Duration
	changed   func()

	targets  []*target // The oldest entry comes first.
	byAddr   map[swim.Addr]*target
	silent   int // silent counts the silent targets.
	suspects int // suspects counts the targets that the member list has as suspects.
	sample   sample
	cutOff   cutOff
	// witnessed becomes [catalog.Evidence.Witnessed], so it is replaced and never changed.
	witnessed map[string]swim.Instant
	// unwitnessed has the services that lacked an answer at the latest review.
	unwitnessed map[string]bool

	due       swim.Instant
	reviewDue swim.Instant
	// evidence is nil if it has to be gathered again.
	evidence *catalog.Evidence
}

// NewTable returns an empty table. It calls changed when the result of [Table.Evidence] may have
// changed.
func NewTable(directory Directory, network Network, period time.Duration, changed func()) *Table {
	return &Table{directory: directory, network: network, period: period, changed: changed, due: loop.Never, evidence: catalog.NoEvidence}
}

// Hint schedules a ping to a member, because there is a sign that it may be unreachable (rule P1).
func (t *Table) Hint(at swim.Addr, now swim.Instant) {
	c := t.add(at)
	switch c.phase {
	case idle:
		t.want(c, now)
	case silent:
		t.hasten(c)
	}
	t.due = now
	t.reviewDue = now
}

// MembersChanged tells the table that a member may have another status.
func (t *Table) MembersChanged(now swim.Instant) {
	if len(t.targets) > 0 {
		t.due = now
		t.reviewDue = now
	}
}

// Has reports whether a member was pinged since the trouble began.
func (t *Table) Has(at swim.Addr) bool { return t.byAddr[at] != nil }

// Knows reports whether a member is being pinged, is silent, or has answered within the last
// period.
func (t *Table) Knows(at swim.Addr, now swim.Instant) bool {
	c := t.byAddr[at]
	return c != nil && (c.phase != idle || now < c.Answered.Add(t.period))
}

// SetReachedByOthers records whether another member has lately reached a target.
func (t *Table) SetReachedByOthers(at swim.Addr, isReached bool) {
	if c := t.byAddr[at]; c != nil && c.IsReachedByOthers != isReached {
		c.IsReachedByOthers = isReached
		t.invalidate()
	}
}

func (t *Table) add(at swim.Addr) *target {
	if c := t.byAddr[at]; c != nil {
		return c
	}
	if t.byAddr == nil {
		t.byAddr = make(map[swim.Addr]*target)
	}
	c := &target{addr: at}
	t.byAddr[at] = c
	t.targets = append(t.targets, c)
	return c
}

// want requires the target to answer a new ping, sent at or after now. The target must not be
// silent.
func (t *Table) want(c *target, now swim.Instant) {
	c.wanted = now
	if c.phase == idle {
		c.phase = waiting
		c.due = now
	}
}

// hasten brings the next ping to a silent target forward.
func (t *Table) hasten(c *target) { c.due = min(c.due, c.sent.Add(t.period/4)) }

// Due returns when to call Run.
func (t *Table) Due() swim.Instant { return t.due }

// Run sends the pings that are due.
func (t *Table) Run(now swim.Instant) {
	if now < t.due {
		return
	}
	t.expire(now)
	if now >= t.reviewDue {
		t.review(now)
	}
	t.send(now)

	t.due = t.reviewDue
	isIdle := true
	for _, c := range t.targets {
		isIdle = isIdle && c.phase == idle && !c.isSuspect
		// A waiting target that is already due lacks a free slot. It gets one when an open target
		// answers or times out.
		if c.phase != idle && c.down == 0 && c.due > now {
			t.due = min(t.due, c.due)
		}
	}
	if isIdle {
		t.clear()
	}
}

func (t *Table) clear() {
	hadEvidence := t.evidence != catalog.NoEvidence
	*t = *NewTable(t.directory, t.network, t.period, t.changed)
	if hadEvidence {
		t.changed()
	}
}

// expire finds the members that have become silent (rule P2). While all others answer, lost packets
// are a likelier cause than a failure, so the first one gets more tries.
func (t *Table) expire(now swim.Instant) {
	for _, c := range t.targets {
		allowed := silentMisses
		if t.silent == 0 {
			allowed = firstSilentMisses
		}
		if c.phase == open && now >= c.due && c.misses >= allowed {
			t.markSilent(c, now)
			t.network.Log(c.addr, true)
			t.sample.wanted += fanout
			t.reviewDue = now
		}
	}
}

func (t *Table) markSilent(c *target, now swim.Instant) {
	c.phase = silent
	c.Silent = now
	c.answers = 0
	t.silent++
	t.invalidate()
}

// send repeats the unanswered pings, and begins to ping as many further members as there is room
// for (rule P5).
func (t *Table) send(now swim.Instant) {
	room := maxOpen
	if t.network.IsBusy() {
		room = maxOpenWhileBusy
	}
	for _, c := range t.targets {
		if c.phase == open {
			room--
		}
		if (c.phase == open || c.phase == silent) && c.down == 0 && now >= c.due {
			t.ping(c, now)
		}
	}
	// Members that have answered before come first. They are the witnesses, and soon make room
	// again.
	for _, hasAnswered := range []bool{true, false} {
		for _, c := range t.targets {
			if room > 0 && c.phase == waiting && now >= c.due && (c.Answered != 0) == hasAnswered {
				room--
				c.phase = open
				t.ping(c, now)
			}
		}
	}
	for ; room > 0; room-- {
		at, ok := t.nextOfSample(now)
		if !ok {
			return
		}
		c := t.add(at)
		c.phase = open
		c.wanted = now
		t.ping(c, now)
	}
}

func (t *Table) ping(c *target, now swim.Instant) {
	if c.misses > 0 {
		c.answers = 0
	}
	seemedReachable := c.seemsReachable()
	c.misses++
	c.sent = now
	if c.isSuspect && c.seemsReachable() != seemedReachable {
		t.invalidate()
	}
	p := Ping{To: c.addr, Time: now, Try: c.misses}
	if c.phase == open && c.misses == 1 {
		p.Silent = t.drawSilent()
	}
	wait := t.network.Send(p)
	if c.phase == silent && c.misses > silentMisses {
		wait = max(wait, t.period*time.Duration(1+t.silent/silentRate))
	}
	c.due = now.Add(wait)
}

// drawSilent returns a random member that is active and silent, or zero if there is none.
func (t *Table) drawSilent() (drawn swim.Addr) {
	count := 0
	for _, c := range t.targets {
		if c.phase != silent || c.down != 0 {
			continue
		}
		count++
		if rand.IntN(count) == 0 {
			drawn = c.addr
		}
	}
	return drawn
}

// Answered records the answer to the ping with the given send time. It reports whether the table
// has sent such a ping. Other packets of a member prove nothing, because they may travel in only
// one direction.
func (t *Table) Answered(at swim.Addr, sent, now swim.Instant, byStream bool) bool {
	c := t.byAddr[at]
	if c == nil || c.down != 0 || sent <= 0 || sent > c.sent {
		return false
	}
	wasUnreachable := c.misses >= streamTry && !byStream
	c.misses = 0
	c.answers++
	t.due = now
	t.invalidate()
	switch {
	case c.phase == silent && c.answers < returnAnswers && !byStream:
		c.due = now
	case c.phase == silent || wasUnreachable:
		t.noteReturn(c, now)
	case sent < c.trusted:
		// This is a late answer from before the member's return.
	default:
		c.Answered = max(c.Answered, sent)
		c.due = now
		if t.mayBeAwaitedWitness(at) {
			t.reviewDue = now
		}
		if c.Answered >= c.wanted {
			c.phase = idle
			c.IsReachedByOthers = false
		}
	}
	return true
}

// noteReturn handles a member that answers again (rule P7). Members that were lost together return
// together, so for a while the first one's answers are not evidence that the others have failed.
// They are pinged again meanwhile.
func (t *Table) noteReturn(c *target, now swim.Instant) {
	c.trusted = now.Add(t.period)
	if c.wasDown {
		c.trusted = now.Add(rejoinPeriods * t.period)
	}
	if c.phase == silent {
		t.silent--
		t.network.Log(c.addr, false)
	}
	c.Finding = catalog.Finding{}
	c.wasDown = false
	c.phase = waiting
	c.due = c.trusted
	t.reviewDue = now
	for _, other := range t.targets {
		if other.phase == silent {
			t.hasten(other)
		}
	}
}

// invalidate notes a change of the findings. They matter only while a member is silent or suspect.
func (t *Table) invalidate() {
	if t.silent+t.suspects > 0 {
		t.evidence = nil
		t.changed()
	}
}

// Evidence returns the findings. The result is the same pointer until they change.
func (t *Table) Evidence() *catalog.Evidence {
	if t.silent+t.suspects == 0 {
		t.evidence = catalog.NoEvidence
	}
	if t.evidence != nil {
		return t.evidence
	}
	t.evidence = &catalog.Evidence{Findings: make(map[netip.AddrPort]catalog.Finding, len(t.targets)), CutOff: t.cutOff.since}
	t.evidence.Witnessed = t.witnessed
	for _, c := range t.targets {
		finding := c.Finding
		finding.SeemsReachable = c.seemsReachable()
		t.evidence.Findings[c.addr.AddrPort()] = finding
		if c.phase != silent {
			t.evidence.Answered = max(t.evidence.Answered, c.Answered)
		}
	}
	if t.network.NumPeers() <= 1 { // There is no third member that could answer.
		t.evidence.Answered = loop.Never
	}
	return t.evidence
}

// Check verifies the invariants of the table.
func (t *Table) Check() error {
	counts := make(map[phase]int)
	for _, c := range t.targets {
		counts[c.phase]++
		if t.byAddr[c.addr] != c || (c.phase == silent) != (c.Silent != 0) || (c.down != 0 && c.phase != silent) {
			return loop.Violation("the pinger has the target %+v", *c)
		}
	}
	if counts[silent] != t.silent || counts[open] > maxOpen || len(t.targets) != len(t.byAddr) {
		return loop.Violation("the pinger has the phases %v, and counts %d silent members of %d", counts, t.silent, len(t.byAddr))
	}
	return nil
}
