package absence

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file has one round of an inquiry: it asks the witnesses, and draws the conclusions
// (rule A4).

// A standing says how much a node may conclude in one round.
type standing uint8

const (
	// The node had left, or was suspended. Members that nobody knows have left, and the others stay
	// doubted until a witness or a probe decides.
	resumed standing = iota
	// The node has crashed, and still lacks the member list. It concludes only what a witness says.
	awaitingList
	// The node has crashed, and at least half of the members are missing. That may be a partition,
	// so it believes only an elder that a member is down.
	maybeCutOff
	// The node has crashed, and its new list has most members. Those that are still doubted after
	// this round are dismissed.
	lastCall
)

// A round has what the node knew when it began to ask the witnesses.
type round struct {
	standing  standing
	hadList   bool
	elder     swim.ID   // This is zero if there is no elder.
	witnesses []swim.ID // The elder comes first.
	called    time.Time // This is when the first members were asked for their lists.
}

// beginRound returns a round with some witnesses.
func (c *Checker) beginRound(q *inquiry, witnesses []swim.ID, called time.Time) round {
	r := round{hadList: c.cfg.HasList(), elder: c.elder(q), witnesses: witnesses, called: called}
	switch {
	case q.crashedAmong == nil:
		r.standing = resumed
	case c.mayBeCutOff(q):
		r.standing = maybeCutOff
	case r.hadList:
		r.standing = lastCall
	default:
		r.standing = awaitingList
	}
	if r.elder != (swim.ID{}) {
		others := slices.DeleteFunc(witnesses, func(id swim.ID) bool { return id == r.elder })
		r.witnesses = slices.Insert(others, 0, r.elder)
	}
	return r
}

// An outcome says how the questions of a round have ended.
type outcome uint8

const (
	unanswered outcome = iota // No witness has answered.
	answered                  // At least one witness has answered.
	noDoubts                  // No member was doubted any more, so the remaining witnesses were not asked.
)

// A testimony is what the witnesses of a round have said, apart from what has been applied already.
type testimony struct {
	outcome outcome
	unknown []swim.ID // The last witness does not know these members.
	witness swim.ID
}

// runRound asks the witnesses about the members that are still doubted, and reports whether the
// inquiry is over. It must not run on the loop.
func (c *Checker) runRound(ctx context.Context, q *inquiry, witnesses []swim.ID, called time.Time) (isOver bool) {
	r := c.loop.Ask(func() round { return c.beginRound(q, witnesses, called) })
	t := c.askInTurn(ctx, q, r)
	if t.outcome == noDoubts {
		c.loop.DoIfOpen(func() { c.dismissMissing(q) })
		return true
	}
	if t.outcome == unanswered && r.standing != lastCall {
		return false
	}
	if len(t.unknown) > 0 {
		// The witness may have started a cluster of its own, so the other members that we contacted
		// get time to answer.
		c.sleep(ctx, c.roundTrip-time.Since(called))
	}
	if len(t.unknown) > 0 || r.standing == lastCall {
		_ = c.loop.Await(ctx, func() bool { return !c.core.Reading() }) // The next step notices the end of the context.
	}
	c.loop.DoIfOpen(func() {
		if ctx.Err() == nil {
			isOver = c.conclude(q, r, t)
		}
	})
	return isOver
}

// askInTurn asks one witness after another and applies its reports, until one does not know some of
// the members. It must not run on the loop.
func (c *Checker) askInTurn(ctx context.Context, q *inquiry, r round) (t testimony) {
	for _, witness := range r.witnesses {
		doubted := c.loop.Ask(func() []swim.Member[swim.ID] { return slices.Collect(c.core.Doubted()) })
		if len(doubted) == 0 && r.standing != maybeCutOff {
			return testimony{outcome: noDoubts}
		}
		since := r.called
		if witness == r.elder && !q.crashedAmong[witness] {
			// The elder's age may come from a wrong clock, so it must vouch for this time itself.
			since = since.Add(-c.forgetAfter)
		}
		reports, err := c.ask(ctx, witness, doubted, since)
		if err != nil {
			c.loop.LogDropped(err)
			continue
		}
		t = testimony{outcome: answered, witness: witness}
		trustsVerdicts := witness == r.elder || r.standing != maybeCutOff
		c.loop.DoIfOpen(func() { t.unknown = c.apply(doubted, reports, trustsVerdicts) })
		if len(t.unknown) > 0 {
			break
		}
	}
	return t
}

// conclude dismisses the members that a round has given up, and reports whether the inquiry is
// over.
func (c *Checker) conclude(q *inquiry, r round, t testimony) (isOver bool) {
	haveLeft := len(t.unknown) > 0 && (r.standing == resumed || t.witness == r.elder)
	c.dismissUnknown(t.unknown, haveLeft)
	if r.standing == lastCall {
		c.dismissMissing(q)
	}
	// After a crash, only a round that began with the list can have dismissed the dead members.
	if c.cfg.HasList() && (r.standing == resumed || r.hadList) {
		q.isPending = false
	}
	return r.standing == lastCall || (r.standing == resumed && !c.hasActiveDoubts())
}

func (c *Checker) ask(ctx context.Context, witness swim.ID, members []swim.Member[swim.ID], called time.Time) (all []fateReport, err error) {
	ctx, cancel := context.WithTimeout(ctx, patiencePeriods*c.period)
	defer cancel()
	for some := range slices.Chunk(members, maxAsked) {
		q := question{returned: time.Since(called)}
		for _, m := range some {
			q.ids = append(q.ids, m.ID)
		}
		answer, err := c.cfg.Call(ctx, witness, q.encode(), 2*len(some))
		if err != nil {
			return nil, err
		}
		reports, err := readAnswer(answer, len(some))
		if err != nil {
			return nil, err
		}
		all = append(all, reports...)
	}
	return all, nil
}

// apply applies a witness's reports, and returns the members that the witness does not know.
// Reports that a member is down are ignored unless trustsVerdicts is set, because the witness may
// be cut off together with this node.
func (c *Checker) apply(members []swim.Member[swim.ID], reports []fateReport, trustsVerdicts bool) (unknown []swim.ID) {
	var records, departures []swim.Update[swim.ID]
	var misjudged []swim.ID
	for i, m := range members {
		m.Metadata = max(m.Metadata, reports[i].metadata)
		switch reports[i].fate {
		case fateActive:
			m.State = swim.Alive
			records = append(records, swim.Update[swim.ID]{Member: m})
		case fateLeft:
			m.State = swim.Left
			departures = append(departures, swim.Update[swim.ID]{Member: m})
		case fateDown:
			wasDoubted := trustsVerdicts && c.core.Dismiss(m.ID, false, c.loop.Outbox())
			if wasDoubted && !m.Active() { // We list it with a verdict of our own, as if it had fallen silent with the others.
				misjudged = append(misjudged, m.ID)
			}
		case fateUnknown:
			unknown = append(unknown, m.ID)
		default: // The witness cannot tell.
		}
	}
	c.loop.LogDropped(c.core.Apply(slices.Values(records), false, c.loop.Outbox()))
	// Other members may have missed these departures too. They do not gossip about doubted members,
	// so nobody corrects them.
	c.loop.LogDropped(c.core.Apply(slices.Values(departures), true, c.loop.Outbox()))
	c.cfg.Disown(misjudged)
	return unknown
}

func (c *Checker) hasActiveDoubts() bool {
	return slices.ContainsFunc(slices.Collect(c.core.Doubted()), swim.Member[swim.ID].Active)
}

// mayBeCutOff reports whether at least half of the members are still missing since the node
// crashed. It cannot tell a power cut from a partition then, so it has to keep their endpoints.
func (c *Checker) mayBeCutOff(q *inquiry) bool {
	return q.crashedAmong != nil && c.core.MayBeCutOff()
}

// elder returns a member that would know if another one had failed since this node crashed, or
// zero. It has run since before the crash, or for as long as members are remembered. After a power
// cut there is none.
func (c *Checker) elder(q *inquiry) swim.ID {
	if q.crashedAmong == nil {
		return swim.ID{}
	}
	doubted := make(map[swim.ID]bool)
	for m := range c.core.Doubted() {
		doubted[m.ID] = true
	}
	longAgo := c.loop.Wire().Generation(c.cfg.Now().Add(-c.forgetAfter))
	var elder swim.ID
	for m := range c.core.Active() {
		if doubted[m.ID] || (!q.crashedAmong[m.ID] && m.ID.Generation() >= longAgo) {
			continue
		}
		if slices.Contains(q.witnesses, m.ID) {
			return m.ID // It is known to answer.
		}
		elder = m.ID
	}
	return elder
}

// dismissMissing gives up on the members that have not returned since the node crashed. They stay
// listed as down.
func (c *Checker) dismissMissing(q *inquiry) {
	saved := slices.Collect(maps.Keys(q.crashedAmong))
	for _, id := range saved {
		c.core.Dismiss(id, false, c.loop.Outbox())
	}
	c.cfg.Disown(saved)
}

// dismissUnknown dismisses the members that no witness knows, if still doubted. Unless haveLeft is
// set, they stay listed as down.
func (c *Checker) dismissUnknown(unknown []swim.ID, haveLeft bool) {
	var dismissed []swim.ID
	for _, id := range unknown {
		wasDoubted := c.core.Dismiss(id, haveLeft, c.loop.Outbox())
		if wasDoubted {
			dismissed = append(dismissed, id)
		}
	}
	if haveLeft {
		c.cfg.Unlist(dismissed)
	} else {
		c.cfg.Disown(dismissed)
	}
}
