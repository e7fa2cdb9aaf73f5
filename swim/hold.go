package swim

import (
	"cmp"
	"slices"
	"time"
)

// A StreamEvent is what has happened to a held stream, see [Core.HandleStream].
type StreamEvent uint8

// The events.
const (
	// StreamOpened: the member of [Core.Held] has taken our stream.
	StreamOpened StreamEvent = iota + 1
	// StreamEnded: our stream to that member has not opened, or has ended for any reason.
	StreamEnded
	// StreamBroken: the other side's system has closed a stream that either side had opened, and
	// the member had not announced that. A refusal then proves that its process is gone. Do not
	// report a reset or a timeout in this way, because a firewall causes those too.
	StreamBroken
)

// String returns the event in one lower-case word.
func (e StreamEvent) String() string {
	switch e {
	case StreamOpened:
		return "opened"
	case StreamEnded:
		return "ended"
	case StreamBroken:
		return "broken"
	default:
		return "unknown"
	}
}

// Held returns the member to which the driver should hold an idle stream now, if
// [Config.HoldStreams] is set. Each input may change it. The driver then announces the end of its
// last stream, and opens the next.
func (c *Core[ID, Addr]) Held() (to ID, ok bool) {
	return c.holds.target.id, c.holds.target.isDue && c.self.isActive()
}

// HandleStream takes what has happened to a held stream. A stream of ours that breaks is
// StreamBroken, and then StreamEnded. One that the driver has ended because [Core.Held] changed is
// not reported.
func (c *Core[ID, Addr]) HandleStream(with ID, event StreamEvent, rt Runtime[ID]) {
	c.begin(rt)
	defer c.end()
	if slot, active := c.members.activeSlot(with); active && c.holdsStreams() && c.self.isActive() {
		c.holds.handle(c.members.at(slot), event)
	}
	c.finish()
}

// holdsStreams reports whether rules 11.1 and 11.6 apply, on which the other members rely.
func (e *env[ID]) holdsStreams() bool { return e.cfg.HoldStreams && !e.limits.Datagrams }

// watchesStreams reports whether all rules of section 11 apply.
func (e *env[ID]) watchesStreams() bool {
	return e.holdsStreams() && !e.cfg.IgnoreRefusals && e.cfg.LongestPause != Off
}

// holds decides to which member the driver holds a stream, and what follows if a stream breaks. The
// system closes the streams of a process that ends, so both sides learn of that at once.
type holds[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members       *members[ID, Addr]
	self          *self[ID, Addr]
	suspicions    *suspicions[ID, Addr]
	contacts      *contacts[ID, Addr]
	sender        *sender[ID, Addr]
	join          *joiner[ID, Addr]
	introductions *introductions[ID, Addr]

	target holdTarget[ID]
	tests  []portTest[ID] // the oldest first
	calls  []seedCall[ID]
}

// A holdTarget is the member that our stream is for.
type holdTarget[ID any] struct {
	id       ID
	known    bool
	isDue    bool // the stream should be open
	isOpen   bool
	opened   Instant
	failures int     // attempts in a row that failed, or whose stream ended soon
	retry    Instant // of the next attempt
}

// A portTest finds out whether the process of a member is gone.
type portTest[ID any] struct {
	id      ID
	begin   Instant
	step    int  // the next of its steps
	isGuess bool // nothing speaks against the member but the death of the one before it
}

// testSteps are the times of a test, in 64ths of a round trip. A dying process may lose its streams
// before its port, on an overloaded machine by a second or more. So all steps but the last are
// dials, whose results count until the last one.
var testSteps = []time.Duration{0, 1, 4, 16, 64, 256, 320}

// guessSteps end sooner, because nothing speaks against the member that is tested.
var guessSteps = []time.Duration{0, 1, 4, 16, 80}

func (t *portTest[ID]) steps() []time.Duration {
	if t.isGuess {
		return guessSteps
	}
	return testSteps
}

const (
	// maxPortTests bounds holds.tests. The oldest makes way.
	maxPortTests = 16
	// maxHoldDoublings is how often the time between two attempts to hold a stream doubles.
	maxHoldDoublings = 8
)

func (t *portTest[ID]) due(roundTrip time.Duration) Instant { return t.dueOf(t.step, roundTrip) }

func (t *portTest[ID]) dueOf(step int, roundTrip time.Duration) Instant {
	return t.begin.Add(roundTrip * t.steps()[step] / 64)
}

// follow ends an input. It chooses the next member on the ring. If the last one is gone, others may
// have died with it, and nobody else watches the next one. Rules 11.1 and 11.5.
func (h *holds[ID, Addr]) follow() {
	if !h.holdsStreams() || !h.self.isActive() {
		h.target = holdTarget[ID]{}
		h.tests = h.tests[:0]
		h.calls = h.calls[:0]
		h.timers.disarm(TimerHold)
		return
	}
	slot, found := h.members.findSuccessor(h.self.id, h.mayBeTarget)
	if !found {
		h.target = holdTarget[ID]{}
		return
	}
	r := h.members.at(slot)
	if last := h.target; !last.known || last.id != r.id {
		h.target = holdTarget[ID]{id: r.id, known: true}
		if slot, known := h.members.findID(last.id); last.known && known && h.mayBeGone(h.members.at(slot)) {
			h.test(r, true)
		}
		if !r.isReached() {
			h.timers.armWithin(TimerHold, h.now, h.cfg.RoundTrip/64)
		}
	}
	h.target.isDue = r.isReached() && h.now >= h.target.retry
}

// mayBeGone reports whether the process of a member is gone, or others suspect it while we are
// finding that out.
func (h *holds[ID, Addr]) mayBeGone(r *record[ID]) bool {
	return h.suspicions.proofOf(r) == ProofRefused || r.state == Suspect && h.findTest(r) >= 0
}

// introduce introduces us to the next member on the ring, if it was never reached. Only timers call
// it: the packet that names the member must cause no other. Rules 9.2 and 11.1.
func (h *holds[ID, Addr]) introduce() {
	if slot, active := h.members.activeSlot(h.target.id); active && h.target.known {
		h.introductions.introduce(slot, false)
	}
}

// mayBeTarget reports whether a member need not be skipped. A suspect keeps its stream: it may be
// paused, and be killed for that.
func (h *holds[ID, Addr]) mayBeTarget(r *record[ID]) bool {
	return r.state == Alive || r.id == h.target.id && h.target.isOpen && h.suspicions.proofOf(r) != ProofRefused
}

// handle takes an event of a stream with an active member. Rules 11.1 and 11.2.
func (h *holds[ID, Addr]) handle(r *record[ID], event StreamEvent) {
	switch t := &h.target; {
	case event == StreamBroken:
		h.test(r, false)
		h.planCalls(r) // it may be back before our dial
	case !t.isDue || t.id != r.id:
	case event == StreamOpened:
		t.isOpen = true
		t.opened = h.now
		h.repeatNews(r)
	case event == StreamEnded:
		if t.isOpen && h.now.Sub(t.opened) >= h.cfg.Period {
			t.failures = 0
		}
		t.isOpen, t.retry = false, h.now.Add(h.cfg.Period/4<<t.failures)
		t.failures = min(t.failures+1, maxHoldDoublings)
	}
}

// noteGone tells the next member on the ring of a member whose machine has just refused us. Gossip
// misses a member now and then, which would know only seconds later. Without an open stream the
// next one may be dead too, and would use up the transmissions of the news. Rule 11.9.
func (h *holds[ID, Addr]) noteGone(r *record[ID]) {
	h.planCalls(r)
	if next, active := h.members.activeSlot(h.target.id); active && h.target.isOpen {
		h.sender.gossipWith(next, withUpdates)
	}
}

// repeatNews tells the next member, whose stream has just opened, of the dead before it. We may be
// the only one that has tested them, and our gossip may have gone to other dead members. Rule 11.9.
func (h *holds[ID, Addr]) repeatNews(next *record[ID]) {
	var dead []uint32
	for _, t := range h.tests {
		if slot, active := h.members.activeSlot(t.id); active && h.suspicions.proofOf(h.members.at(slot)) == ProofRefused && !h.members.at(slot).isDoubted() {
			dead = append(dead, slot)
		}
	}
	if len(dead) > 0 {
		p := h.sender.newPacket(&Header[ID]{Dst: next.id, Message: MessageGossip})
		h.sender.appendRecords(p, dead)
		_ = h.sender.transmit(p, h.cfg.MaxPacket) // it counts its errors
	}
}

// test begins to test the port of a member. Rule 11.2.
func (h *holds[ID, Addr]) test(r *record[ID], isGuess bool) {
	if !h.watchesStreams() {
		return
	}
	if i := h.findTest(r); i >= 0 {
		isGuess = isGuess && h.tests[i].isGuess
		if h.tests[i].step == 0 {
			h.tests[i].isGuess = isGuess
			return // it waits already
		}
		h.tests = slices.Delete(h.tests, i, i+1)
	}
	if len(h.tests) == maxPortTests {
		h.tests = slices.Delete(h.tests, 0, 1)
	}
	h.tests = append(h.tests, portTest[ID]{id: r.id, begin: h.now, isGuess: isGuess})
	h.advance(&h.tests[len(h.tests)-1])
	h.armTests()
}

// findTest returns the index of the test of a member, or -1.
func (h *holds[ID, Addr]) findTest(r *record[ID]) int {
	return slices.IndexFunc(h.tests, func(t portTest[ID]) bool { return t.id == r.id })
}

// isTesting reports whether a test has dialled a member.
func (h *holds[ID, Addr]) isTesting(r *record[ID]) bool {
	i := h.findTest(r)
	return i >= 0 && h.tests[i].step > 0
}

// needsBothRefusals reports whether a refused connection alone says nothing against a member. Where
// firewalls refuse connections, one death would otherwise make suspects of the whole ring.
// Rule 11.5.
func (h *holds[ID, Addr]) needsBothRefusals(r *record[ID]) bool {
	return r.state == Alive && h.isTesting(r) && h.tests[h.findTest(r)].isGuess
}

// handleTimer takes the steps that are due, one for each test.
func (h *holds[ID, Addr]) handleTimer() {
	h.introduce()
	h.callSeeds()
	for i := range h.tests {
		h.advance(&h.tests[i])
	}
	h.tests = slices.DeleteFunc(h.tests, func(t portTest[ID]) bool { return t.step == len(t.steps()) })
	h.armTests()
}

// advance takes the next step of a test, if that is due.
func (h *holds[ID, Addr]) advance(t *portTest[ID]) {
	if t.due(h.cfg.RoundTrip) > h.now {
		return
	}
	for t.step < len(t.steps())-2 && t.dueOf(t.step+1, h.cfg.RoundTrip) <= h.now { // one dial replaces the overdue ones
		t.step++
	}
	switch slot, active := h.members.activeSlot(t.id); {
	case !active || !h.watchesStreams():
		t.step = len(t.steps()) - 1
	case t.step < len(t.steps())-1 && h.suspicions.proofOf(h.members.at(slot)) != ProofRefused:
		h.suspicions.dialAnyway(h.members.at(slot))
	}
	if t.step == len(t.steps())-2 { // the result of the last dial needs its time, however late the event came
		t.begin = t.begin.Add(h.now.Sub(t.due(h.cfg.RoundTrip)))
	}
	t.step++
}

func (h *holds[ID, Addr]) armTests() {
	for i := range h.tests {
		h.timers.armWithin(TimerHold, h.now, max(0, h.tests[i].due(h.cfg.RoundTrip).Sub(h.now)))
	}
}

// check returns an error if there are too many tests, or nothing will end them.
func (h *holds[ID, Addr]) check() error {
	if len(h.tests) > 0 && !h.timers.isArmed(TimerHold) {
		return violation("S37", "nothing will end the test of %v", h.tests[0].id)
	}
	return cmp.Or(checkSize("port tests", len(h.tests), maxPortTests), checkSize("calls of seeds", len(h.calls), maxSeedCalls))
}
