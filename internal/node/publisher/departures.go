package publisher

import (
	"fmt"
	"iter"
	"maps"
	"time"

	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// This file keeps the departed members of the view in step with the core and with
// [Publisher.Forget].

// How often the view is compared with the core, which does not notify that it forgets a member,
// or learns of one that was down before: soon if their sizes differ, and now and then in case
// the sizes only seem to agree.
const (
	compareSoon = time.Second
	compareRest = time.Minute
)

// compareDue returns when to compare the view with the core.
func (p *Publisher) compareDue() swim.Instant {
	if s := p.core.Stats(); s.LateDepartures != p.departures || s.Alive+s.Suspect+s.Unconfirmed+s.Down+s.Left+1 != p.members.View().Len()+p.arrivals.Len()+len(p.forgotten) {
		return p.compared.Add(compareSoon)
	}
	return p.compared.Add(compareRest)
}

// compare makes the view hold ourselves and the known members, without hidden members.
func (d draft) compare(known iter.Seq[swim.Member[swim.ID]], isKnown, isHidden func(swim.Addr) bool, now time.Time) {
	for m := range known {
		if isHidden(m.ID.Addr()) {
			continue
		}
		if listed, isListed := d.Find(m.ID.Addr()); isListed && listed.State != m.State {
			d.Set(memberOf(m, now)) // The member has just been removed.
		} else {
			d.Set(foundMember(m, now))
		}
	}
	var forgotten []swim.Addr
	for m := range d.All() {
		if !m.Self && !isKnown(m.ID.Addr()) {
			forgotten = append(forgotten, m.ID.Addr())
		}
	}
	for _, at := range forgotten {
		d.Remove(at)
	}
}

// Forget takes a member that is down or has left off the list. It fails for any other member.
func (p *Publisher) Forget(id swim.ID) error {
	err := p.CheckGone(id, "forgotten")
	if err == nil {
		p.Unlist([]swim.ID{id})
	}
	return err
}

// Forgotten returns the addresses of the members that were taken off the list.
func (p *Publisher) Forgotten() iter.Seq[swim.Addr] { return maps.Keys(p.forgotten) }

// CheckGone returns an error unless a listed member is down or has left. verb says what was to be
// done with it, such as "removed".
func (p *Publisher) CheckGone(id swim.ID, verb string) error {
	switch m, ok := p.members.View().Find(id.Addr()); {
	case !ok || m.ID != id || m.Self:
		return fmt.Errorf("selkie: %v is not another member of the cluster", id.Addr())
	case m.State.Active():
		return fmt.Errorf("selkie: %v is %v: only a member that is down or has left can be %s", id.Addr(), m.State, verb)
	}
	return nil
}

// HaveAllLeft reports whether all other members have left, apart from those that this node has
// never met, and those that were taken off the list and so cannot be removed. It reads the core,
// because the view lags behind a removal.
func (p *Publisher) HaveAllLeft() bool {
	v := p.members.View()
	for m := range p.core.Known() {
		if m.State != swim.Left && p.forgotten[m.ID.Addr()] != m.ID && !v.HasNeverMet(m.ID) {
			return false
		}
	}
	return true
}

// Unlist removes members that are down or have left from the view, although the core still has
// their records.
func (p *Publisher) Unlist(ids []swim.ID) {
	if len(ids) == 0 {
		return
	}
	before := p.members.View()
	d := draft{before.Edit()}
	for _, id := range ids {
		p.forgotten[id.Addr()] = id
		d.Remove(id.Addr())
		p.loop.Log().Info("forgotten", "member", id.Addr())
	}
	events := d.complete(before, nil, time.Now())
	p.members.Publish(d.Done(), events)
}

// Disown marks the failures of the given members as learnt by gossip, not observed. They went down
// while this node was away, so their silence does not mean that it is cut off, and their endpoints
// are not kept as stale ones.
func (p *Publisher) Disown(ids []swim.ID) {
	if len(ids) == 0 {
		return
	}
	before := p.members.View()
	d := draft{before.Edit()}
	for _, id := range ids {
		if m, _ := d.Find(id.Addr()); m.ID == id && m.FellSilent() {
			m.Cause = &view.Cause{State: swim.Down, Gossiped: true}
			p.addPublic(m.Cause)
			d.Set(m)
		}
	}
	events := d.complete(before, nil, time.Now())
	p.members.Publish(d.Done(), events)
}

// isHidden reports whether the record at an address is kept out of the view.
func (p *Publisher) isHidden(at swim.Addr) bool {
	_, forgotten := p.forgotten[at]
	return forgotten || p.arrivals.Holds(at)
}

// pruneForgotten keeps only the identities that the core has records of, which bounds their number.
func (p *Publisher) pruneForgotten() {
	maps.DeleteFunc(p.forgotten, func(at swim.Addr, id swim.ID) bool {
		m, _ := p.core.Member(at)
		return m.ID != id
	})
}
