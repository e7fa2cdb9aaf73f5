package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An episode lasts from one instant at which processes start, end or leave, or streams are reset,
// to the next. The promises of held streams are about the episode after a calm one: all members had
// agreed for some periods.
type episode struct {
	began     swim.Instant
	agreed    swim.Instant // since when all members agree; zero if they do not yet
	afterCalm bool
	killed    []*Node
	down      *Node // a member that holds one of these down, although its notices reach that address
}

// calmPeriods is how long members must have agreed, so that all streams are open.
const calmPeriods = 4

// disturb begins an episode, unless one began at this instant.
func (c *reporter) disturb() {
	p, w := c.promises, c.w
	last := c.episode
	if p == nil || !p.holds("L17") && !p.holds("L18") || last != nil && last.began == w.now {
		return
	}
	period := p.bounds.slow.Period
	e := &episode{began: w.now, afterCalm: last != nil && last.agreed > 0 && w.now.Sub(last.agreed) >= calmPeriods*period}
	c.episode = e
	var poll func()
	poll = func() {
		switch {
		case !c.lasts(e):
		case disagreement(slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return !n.takesPart() })) == "":
			e.agreed = w.now
		default:
			w.After(period, poll)
		}
	}
	w.After(period, poll)
}

// lasts reports whether nothing has happened since an episode began, and no fault has hit the
// network or a machine.
func (c *reporter) lasts(e *episode) bool {
	p := c.promises
	return e != nil && c.episode == e && (p.begins == 0 || c.w.now < p.accurate && c.w.now.Sub(p.begins) < p.undisturbed)
}

// expects reports whether a promise applies to the current episode.
func (c *reporter) expects(promise string) bool {
	return c.lasts(c.episode) && c.episode.afterCalm && c.promises.holds(promise)
}

// maxKilled is the number of processes that may be killed together for L17.
const maxKilled = 8

// expectAccusation checks L17: a killed process is accused without a probe, also if its neighbours
// die with it.
func (c *reporter) expectAccusation(n *Node) {
	if c.episode == nil {
		return
	}
	p, w, e, id := c.promises, c.w, c.episode, n.core.Self().ID
	if e.killed = append(e.killed, n); !c.expects("L17") {
		return
	}
	w.After(p.about["L17"].Bound, func() {
		if !c.lasts(e) || n.running || len(e.killed) > maxKilled || !slices.ContainsFunc(w.nodes, (*Node).takesPart) {
			return
		}
		p.checked("L17")
		accuses := func(o *Node) bool {
			m, known := o.core.Member(n.number)
			return !known || m.ID != id || m.State != swim.Alive
		}
		if !slices.ContainsFunc(w.nodes, func(o *Node) bool { return o.takesPart() && accuses(o) }) {
			w.oracle.broken("L17", n, n.number, "no member suspects %v, which was killed %v ago", id, w.now.Sub(e.began))
		}
	})
	c.expectAnnounces(n)
}

// seedPeriods is the time in which some member announces to a seed that is gone. They do so twice
// in a period, at random.
const seedPeriods = 10

// expectAnnounces checks L19: the members go on asking for a seed that was killed.
func (c *reporter) expectAnnounces(n *Node) {
	p, w, e := c.promises, c.w, c.episode
	if !p.holds("L19") || len(w.nodes) < 2 || slices.ContainsFunc(w.nodes, func(o *Node) bool { return o != n && (!o.takesPart() || !o.Seeds.Has(n.number)) }) {
		return
	}
	window := seedPeriods * p.bounds.slow.Period
	w.After(p.bounds.slow.RestartGrace+2*p.bounds.slow.Period+window, func() {
		if !c.lasts(e) || n.running || len(e.killed) > 1 || e.agreed == 0 || w.now.Sub(e.agreed) < window-2*p.bounds.slow.Period {
			return
		}
		p.checked("L19")
		if since := w.now.Sub(c.of(n).asked); since > window {
			w.oracle.broken("L19", n, n.number, "no member has announced to the seed for %v", since)
		}
	})
}

// noteRestart checks the first part of L18: no member holds a process down that is back within the
// grace.
func (c *reporter) noteRestart(n *Node) {
	p, w, last := c.promises, c.w, c.episode
	quick := c.expects("L18") && len(last.killed) == 1 && last.killed[0] == n && w.now.Sub(last.began) <= p.quickRestart()
	c.disturb()
	if c.restarted = nil; quick && p.spreadsRestarts() {
		p.checked("L18")
		c.restarted = c.episode
		c.episode.killed = last.killed
		c.episode.down = last.down
		c.checkRestarted()
	}
}

func (c *reporter) checkRestarted() {
	if e := c.restarted; c.lasts(e) && e.down != nil && len(e.killed) == 1 {
		m := e.killed[0]
		c.w.oracle.broken("L18", e.down, m.number, "was told that %d is down, but it was back after %v", m.number, e.began.Sub(c.of(m).ended))
		c.restarted = nil
	}
}

// checkGone checks L18 for a notification of a suspicion or a down. Its second part: a leave is not
// taken for a crash. Only a member that gossip has missed may suspect the process, when its probe
// has had no ack for a round trip.
func (c *reporter) checkGone(n, m *Node, note *swim.Notification[ID]) {
	e, p := c.episode, c.promises
	if !c.lasts(e) {
		return
	}
	if note.Member.State == swim.Down && slices.Contains(e.killed, m) && n.core.Reached(note.Member.ID) {
		e.down = n
		c.checkRestarted()
	}
	a := c.of(m)
	since := c.w.now.Sub(a.leftCalm)
	if a.leftCalm > 0 && note.Member.ID.Life == a.life && a.left && note.Member.State != swim.Left && since < p.bounds.slow.RoundTrip-p.delay {
		c.w.oracle.broken("L18", n, m.number, "told %v, but the member left %v ago", note, since)
	}
}

// noteLeave is called when a member leaves.
func (c *reporter) noteLeave(n *Node) {
	if c.disturb(); c.expects("L18") {
		c.promises.checked("L18")
		c.of(n).leftCalm = c.w.now
	}
}

// promiseHeld decides whether the promises of held streams apply.
func (p *promises) promiseHeld(cfg swim.Config) {
	all := []string{"L17", "L18", "L19"}
	if !watchesStreams(&cfg) {
		p.not("members hold no streams", all...)
	}
	if p.plan.Late.most() > 0 {
		p.not("late drivers cannot keep times within a period", all...)
	}
	if !p.holds("L2") {
		p.not(p.about["L2"].Not, all...)
	}
	for _, f := range p.plan.Faults {
		if f.Kind == FaultKernel || f.Kind == FaultLostICMP || f.Kind == FaultReset && f.Every > 0 || harms[f.Kind] > harmLife && p.plan.isHarmless(&f, &cfg) {
			p.undisturbed = min(p.undisturbed, f.At)
		}
	}
	if cfg.ForgetAfter < 2*seedPeriods*cfg.Period || cfg.AnnounceDown.Every == swim.Off {
		p.not("seeds that are gone are not contacted", "L19")
	}
	// A stream breaks, and the last dial follows. Each further member takes a dial and a datagram.
	p.about["L17"].Bound = cfg.RoundTrip/4 + (1+4*maxKilled)*p.delay
}

// quickRestart returns the longest time after which a new process is known everywhere before the
// grace ends. The last notice must reach it.
func (p *promises) quickRestart() time.Duration {
	cfg := &p.bounds.slow
	limit := max(cfg.RestartGrace/2, cfg.RestartGrace-cfg.RoundTrip/4)
	return min(limit, cfg.LongestPause/2) - 4*p.delay
}

// spreadsRestarts reports whether a member has a way to learn of a restart within the grace: by
// gossip, or by the answer to its final notice, which has a quarter of a round trip (rule 11.4).
func (p *promises) spreadsRestarts() bool {
	return p.bounds.gossipsEnough() || 2*p.delay <= p.bounds.slow.RoundTrip/4
}
