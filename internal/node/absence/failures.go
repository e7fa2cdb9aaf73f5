package absence

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/swim"
)

// A member list has only the active members. So a node that has started asks an older member which
// ones are down, since when and why (rule A9).

// forFailures is the whole question. Package readiness uses the two values below it.
const forFailures = 10

const (
	// maxFailures is how many members one answer names.
	maxFailures = 1024
	// maxFailureTags is how many bytes of names and tags one answer has.
	maxFailureTags = 512 << 10
)

var errFailuresUnknown = errors.New("the member does not know the earlier failures yet")

// A catchUp is the search for the failures from before the node's start.
type catchUp struct {
	isDone   bool
	isAsking bool
	began    swim.Instant // The first question was asked then.
	due      swim.Instant
	pause    time.Duration // The pause is zero until a question has failed.
}

// LacksFailures reports whether the node has tried for some time, in vain, to learn which members
// went down before it started. A node that is alone has nobody to ask, like the oldest member.
func (c *Checker) LacksFailures() bool {
	u := &c.catchUp
	hasWaited := u.pause > 0 && c.loop.Clock().Sub(u.began) > patiencePeriods*c.period
	return !u.isDone && hasWaited && c.core.NumActive() > 0
}

// CatchUp asks an older member for the earlier failures, if that is due.
func (c *Checker) CatchUp() {
	u, now := &c.catchUp, c.loop.Clock()
	if u.isDone || u.isAsking || now < u.due || !c.mayCatchUp() {
		return
	}
	witness, ok := c.chooseOlder()
	if !ok {
		u.isDone = true
		return
	}
	if u.pause == 0 {
		u.began = now
	}
	u.isAsking = true
	c.loop.Go(func() {
		failures, err := c.askForFailures(witness)
		c.loop.DoIfOpen(func() { c.takeFailures(failures, err) })
	})
}

// mayCatchUp reports whether the node has settled in its cluster. Members that it took over any
// earlier would be awaited for their maps.
func (c *Checker) mayCatchUp() bool {
	return !c.loop.Wire().Foreign() && c.core.NumActive() > 0 && c.cfg.HasList() && c.cfg.HasMaps() && !c.IsPending()
}

// chooseOlder returns an active member that started before this node. For the first question it
// prefers one that has answered already, such as the seed.
func (c *Checker) chooseOlder() (swim.ID, bool) {
	started := c.started.Generation()
	var older []swim.ID
	for m := range c.core.Active() {
		if m.ID.Generation() < started {
			older = append(older, m.ID)
		}
	}
	if len(older) == 0 {
		return swim.ID{}, false
	}
	if c.catchUp.pause == 0 {
		return older[max(0, slices.IndexFunc(older, c.core.Reached))], true
	}
	return older[rand.N(len(older))], true
}

// askForFailures must not run on the loop.
func (c *Checker) askForFailures(witness swim.ID) ([]failure, error) {
	ctx, cancel := context.WithTimeout(c.loop.Context(), patiencePeriods*c.period)
	defer cancel()
	answer, err := c.cfg.Call(ctx, witness, []byte{forFailures}, 0)
	if err != nil {
		return nil, err
	}
	return readFailures(answer, time.Now())
}

// takeFailures applies an answer. It only adds members that the core does not know, so that it
// never accuses one that this node has as active.
func (c *Checker) takeFailures(failures []failure, err error) {
	u := &c.catchUp
	u.isAsking = false
	if err != nil {
		u.pause = min(max(2*u.pause, c.period), suspensionPeriods*c.period)
		u.due = c.loop.Clock().Add(u.pause)
		c.loop.Log().Debug("the earlier failures are not known yet", "error", err)
		return
	}
	u.isDone = true
	var records []swim.Update[swim.ID]
	var accounts []departure.Account
	for _, f := range failures {
		at := f.record.ID.Addr()
		if at == c.core.Self().ID.Addr() {
			continue
		}
		accounts = append(accounts, f.account)
		if !c.loop.IsKnown(at) && !f.isUnconfirmed {
			records = append(records, f.record)
			c.loop.LogDropped(c.cfg.Tags.Adopt(f.record.Member, f.tags))
		}
	}
	if len(accounts) > 0 {
		c.loop.LogDropped(c.core.Apply(slices.Values(records), false, c.loop.Outbox()))
		c.cfg.Inherit(accounts)
	}
}

// answerFailures returns the members that the node lists as down, the latest first. It refuses
// while it may lack some itself. The loop must not call it.
func (c *Checker) answerFailures() (answer []byte, err error) {
	err = c.loop.DoErr(func() error {
		if _, hasOlder := c.chooseOlder(); !c.cfg.HasList() || c.IsPending() || hasOlder && !c.catchUp.isDone {
			return errFailuresUnknown
		}
		room := maxFailureTags
		for _, f := range c.latestFailures() {
			if tags := c.cfg.Tags.Item(f.record.ID); len(tags) <= room {
				f.tags = tags
				room -= len(tags)
			}
			answer = f.append(answer, time.Now())
		}
		return nil
	})
	return answer, err
}

func (c *Checker) latestFailures() (all []failure) {
	if stats := c.core.Stats(); stats.Down+stats.Unconfirmed == 0 {
		return nil
	}
	for u := range c.State() {
		if u.State != swim.Down && u.State != swim.Suspect { // Others get a lone verdict as a suspicion.
			continue
		}
		if a, ok := c.cfg.Account(u.ID.Addr()); ok && a.ID == u.ID && a.State == swim.Down {
			all = append(all, failure{record: u, account: a, isUnconfirmed: u.State == swim.Suspect})
		}
	}
	slices.SortStableFunc(all, func(a, b failure) int { return b.account.Since.Compare(a.account.Since) })
	return all[:min(len(all), maxFailures)]
}
