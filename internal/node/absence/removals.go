package absence

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A removal is gossiped as the member's departure. Members do not compare their records of
// departures, so a node that lists members as down asks whether it has missed a removal (rules A7
// and A8).

// A review periodically asks whether the members that are down have left, and contacts removed
// members in case they still run.
type review struct {
	due     swim.Instant
	pause   time.Duration
	removed []swim.ID // A removed member stays here as long as the core has its record.
}

// Remove tells the cluster that a member which is not active has left.
func (c *Checker) Remove(id swim.ID) error {
	m, _ := c.core.Member(id.Addr())
	if m.ID != id {
		m = swim.Member[swim.ID]{ID: id}
	}
	m.State = swim.Left
	if !slices.Contains(c.review.removed, id) {
		c.review.removed = append(c.review.removed, id)
	}
	return c.core.Apply(slices.Values([]swim.Update[swim.ID]{{Member: m}}), true, c.loop.Outbox())
}

// Review runs a review if one is due: soon after an absence or the first failure, then at intervals
// that grow to a minute.
func (c *Checker) Review() {
	r, now := &c.review, c.loop.Clock()
	if stats := c.core.Stats(); stats.Down+stats.Unconfirmed+len(r.removed) == 0 || c.loop.Wire().Foreign() {
		r.pause = 0
		return
	}
	if lastAway := max(c.companySince, c.rejoinedAt, c.returnedAt); now.Sub(lastAway) < patiencePeriods*c.period && c.core.NumActive() > 0 {
		r.pause = 0
		r.due = min(r.due, now.Add(c.period))
	}
	if now < r.due {
		return
	}
	r.pause = min(max(2*r.pause, c.period), suspensionPeriods*c.period)
	r.due = now.Add(r.pause)
	r.removed = slices.DeleteFunc(r.removed, func(id swim.ID) bool {
		m, _ := c.core.Member(id.Addr())
		return m.ID != id
	})
	if len(r.removed) > 0 {
		c.loop.LogDropped(c.core.AnnounceOnce(r.removed[rand.N(len(r.removed))], c.loop.Outbox()))
	}
	var down, witnesses []swim.Member[swim.ID]
	for m := range c.core.Known() {
		if m.State == swim.Down {
			if _, isListed := c.cfg.Since(m.ID.Addr()); isListed {
				down = append(down, m)
			}
		} else if m.State == swim.Alive && !c.core.Unanswered(m.ID) {
			witnesses = append(witnesses, m)
		}
	}
	if len(down) > 0 && len(witnesses) > 0 {
		c.loop.Go(func() { c.askAboutDown(witnesses[rand.N(len(witnesses))].ID, down) })
	}
}

// askAboutDown asks a witness which of some members have left. After a failure, the next review
// asks another.
func (c *Checker) askAboutDown(witness swim.ID, down []swim.Member[swim.ID]) {
	const most = 64 // The question then fits into a datagram.
	rand.Shuffle(len(down), func(i, j int) { down[i], down[j] = down[j], down[i] })
	reports, _ := c.ask(c.loop.Context(), witness, down[:min(len(down), most)], time.Now())
	c.loop.DoIfOpen(func() {
		for i, r := range reports {
			if m, _ := c.core.Member(down[i].ID.Addr()); r.fate == fateLeft && m.ID == down[i].ID && !m.Active() {
				c.loop.LogDropped(c.Remove(m.ID))
			}
		}
	})
}
