package publisher

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/wallclock"
	"github.com/selkie-go/selkie/swim"
)

// This file lets the time and the cause of a departure outlast the process that saw it.

// AccountAt returns the account of the member at an address, if that is listed as down or left.
func (p *Publisher) AccountAt(at swim.Addr) (departure.Account, bool) {
	m, isListed := p.members.View().Find(at)
	if !isListed || m.State.Active() {
		return departure.Account{}, false
	}
	return departure.Account{
		ID:           m.ID,
		State:        m.State,
		Since:        wallclock.Of(m.Since),
		BeganEarlier: m.BeganEarlier,
		NeverMet:     m.NeverMet,
		Evidence:     evidenceOf(m.Cause),
	}, true
}

// inheritSaved takes the accounts of an earlier process, whose members the core has just restored.
func (p *Publisher) inheritSaved(accounts []departure.Account) {
	for m := range p.core.Known() {
		p.remembered[m.ID.Addr()] = true
	}
	p.inherit(accounts)
}

// InheritTold takes the accounts of another member, and decides which of those members this node
// has never met (rule A10).
func (p *Publisher) InheritTold(accounts []departure.Account) {
	v := p.members.View()
	for i, a := range accounts {
		at := a.ID.Addr()
		listed, isListed := v.Find(at)
		isNew := !isListed && loop.IsDown(p.core, a.ID)
		wasHeard := listed.Cause != nil && !listed.Cause.LastHeard.IsZero()
		accounts[i].NeverMet = (isNew || a.Since.Before(p.started)) && !wasHeard && !p.remembered[at]
	}
	p.inherit(accounts)
}

// inherit lists members with the accounts of an earlier process or of another member. It skips an
// account that the core contradicts, or that is no better than what the view has.
func (p *Publisher) inherit(accounts []departure.Account) {
	now := time.Now()
	before := p.members.View()
	d := draft{before.Edit()}
	for _, a := range accounts {
		at := a.ID.Addr()
		known, _ := p.core.Member(at)
		if known.ID != a.ID || known.State == swim.Suspect {
			p.overdue[a.ID] = a
		}
		if known.ID != a.ID || known.State != a.State || known.Active() || p.isHidden(at) {
			continue
		}
		listed, _ := d.Find(at)
		isSame := listed.ID == a.ID && listed.State == a.State
		if isSame && listed.NeverMet {
			a.NeverMet = true
		}
		if isSame && !gainsFrom(listed, a) {
			listed.NeverMet = a.NeverMet
			d.backdate(d.Overwrite(listed), a)
			continue
		}
		age := now.Sub(a.Since) // The age is negative if the clock was set back.
		m := memberOf(known, now.Add(-max(age, 0)))
		m.BeganEarlier = a.BeganEarlier || age < 0
		m.NeverMet = a.NeverMet
		m.Cause = inheritedCause(a)
		p.addPublic(m.Cause)
		m.Metadata = p.metadata.Of(a.ID)
		d.Overwrite(m)
	}
	if len(d.Changed()) > 0 {
		p.finish(d, before, nil, now)
	}
}

// backdate gives a listed member the time of an earlier account if this node has never heard it,
// and returns its record. Gossip may bring a failure long after it has happened.
func (d draft) backdate(m view.Member, a departure.Account) view.Member {
	listed, _ := d.Find(m.ID.Addr())
	if listed != m || m.Cause == nil || !m.Cause.LastHeard.IsZero() || !a.Since.Before(m.Since) {
		return m
	}
	m.Since = m.Since.Add(a.Since.Sub(m.Since)) // This keeps the reading of the monotonic clock.
	m.BeganEarlier = a.BeganEarlier
	m.NeverMet = a.NeverMet
	return d.Overwrite(m)
}

// settleOverdue applies the account of a suspect once it is down, and drops it if the suspicion
// ends in any way. It returns the member's record.
func (p *Publisher) settleOverdue(d draft, m view.Member) view.Member {
	a, isOverdue := p.overdue[m.ID]
	if !isOverdue || m.State == swim.Suspect {
		return m
	}
	delete(p.overdue, m.ID)
	if m.State != swim.Down {
		return m
	}
	return d.backdate(m, a)
}

// gainsFrom reports whether an account of a listed member's state says more than the view. A
// verdict that this node has reached itself stays, because the choice of endpoints rests on it.
func gainsFrom(m view.Member, a departure.Account) bool {
	return m.BeganEarlier && !m.FellSilent() && !m.Gone() && (!a.BeganEarlier || !a.Since.After(m.Since))
}

func evidenceOf(c *view.Cause) *departure.Evidence {
	if c == nil {
		return nil
	}
	accusers := append([]swim.ID{c.Accuser}, c.Others[:]...)
	return &departure.Evidence{
		Proof:     c.Proof,
		Accusers:  slices.DeleteFunc(accusers, func(id swim.ID) bool { return id == swim.ID{} }),
		Confirmed: c.Confirmed,
		Gossiped:  c.Gossiped,
		LastHeard: wallclock.Of(c.LastHeard),
	}
}

func inheritedCause(a departure.Account) *view.Cause {
	e := a.Evidence
	if e == nil {
		return nil
	}
	c := &view.Cause{State: a.State, Proof: e.Proof, Confirmed: e.Confirmed, Gossiped: e.Gossiped, LastHeard: e.LastHeard, IsInherited: true}
	if len(e.Accusers) > 0 {
		c.Accuser = e.Accusers[0]
		copy(c.Others[:], e.Accusers[1:])
	}
	return c
}
