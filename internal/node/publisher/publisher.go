package publisher

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/internal/node/arrival"
	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/swim"
)

// Config has what a [Publisher] needs.
type Config struct {
	Loop     *loop.Loop
	Members  *view.Feed
	Metadata *metadata.Store
	// FailedProbe returns this node's latest probe of a member that failed and was not refuted.
	FailedProbe func(id swim.ID, incarnation uint64) liveness.FailedProbe
	// IsInquiring reports whether the node is finding out what happened while it was away.
	IsInquiring func() bool
	// PublicCause makes the value for [view.Cause.Public].
	PublicCause func(*view.Cause) any
}

// A Publisher turns the notifications of the core and new metadata into views and events.
type Publisher struct {
	loop *loop.Loop
	core loop.Core

	members     *view.Feed
	metadata    *metadata.Store
	failedProbe func(id swim.ID, incarnation uint64) liveness.FailedProbe
	isInquiring func() bool
	publicCause func(*view.Cause) any

	arrivals   arrival.Queue
	forgotten  map[swim.Addr]swim.ID // by [Publisher.Forget]
	compared   swim.Instant          // when the view was last compared with the core
	departures uint64                // The core's count of late departures, such as removals, at the latest comparison.
	// isRestoring says that the members come from a saved state, so the log must not claim that they are up.
	isRestoring bool
	// overdue has another member's accounts of those that this node suspects or does not know. They
	// come from one answer, which limits their number.
	overdue map[swim.ID]departure.Account
	// remembered has the addresses in the saved state, whose members the node may have met before.
	remembered map[swim.Addr]bool
	started    time.Time
}

var spareEvents arrival.Pool[view.Event]

// New returns a publisher that has published nothing yet.
func New(cfg Config) *Publisher {
	return &Publisher{
		loop: cfg.Loop, core: cfg.Loop.Core(), members: cfg.Members, metadata: cfg.Metadata,
		failedProbe: cfg.FailedProbe, isInquiring: cfg.IsInquiring, publicCause: cfg.PublicCause,
		forgotten: make(map[swim.Addr]swim.ID), overdue: make(map[swim.ID]departure.Account),
		remembered: make(map[swim.Addr]bool), started: time.Now(),
	}
}

// Add queues a notification for Publish.
func (p *Publisher) Add(note swim.Notification[swim.ID]) {
	p.arrivals.Add(note, note.Member.Metadata > 0 && p.metadata.Of(note.Member.ID) == "", p.loop.Clock())
	if p.isRestoring { // A saved member may be long gone, and then nobody has its tags.
		p.Hurry(note.Member.ID.Addr())
	}
}

// Hurry shortens the wait for the name and tags of a member that is held back.
func (p *Publisher) Hurry(at swim.Addr) { p.arrivals.Hurry(at, p.loop.Clock()) }

// Holds reports whether the member at an address is held back until its name and tags are known.
func (p *Publisher) Holds(at swim.Addr) bool { return p.arrivals.Holds(at) }

// HasReady reports whether notifications wait for Publish that are not held back.
func (p *Publisher) HasReady() bool { return p.arrivals.HasReady() }

// Release stops holding one member back, and shortens the wait for all the others.
func (p *Publisher) Release(at swim.Addr) {
	for _, m := range p.arrivals.Held() {
		p.Hurry(m.ID.Addr())
	}
	p.arrivals.Release(at)
}

// Due returns when Publish has work without a new notification.
func (p *Publisher) Due() swim.Instant { return min(p.arrivals.Due(), p.compareDue()) }

// Publish replaces the view and sends events to the watchers. It reports whether there was work.
func (p *Publisher) Publish() bool {
	updated := p.metadata.TakeUpdated()
	for _, id := range updated {
		if p.loop.IsActive(id) {
			p.arrivals.Release(id.Addr())
		}
	}
	self := memberOf(p.core.Self(), time.Time{})
	self.Self, self.Metadata = true, p.metadata.Own()
	before := p.members.View()
	hasNews := len(updated) > 0 || !before.Self().Same(self)
	clock := p.loop.Clock()
	notes := p.arrivals.Take(clock)
	compare := len(notes) == 0 && p.compareDue() <= clock // the sizes differ until notes are applied
	if len(notes) == 0 && !hasNews && !compare {
		return false
	}
	now := time.Now()
	self.Since = now
	d := draft{before.Edit()}
	if old := d.Self().ID.Addr(); old != self.ID.Addr() {
		d.Remove(old)
	}
	d.Set(self)
	events := p.applyAll(d, notes, now, clock)
	arrival.Notifications.Put(notes)
	if compare {
		p.compared = clock
		p.departures = p.core.Stats().LateDepartures
		p.pruneForgotten()
		d.compare(p.core.Known(), p.loop.IsKnown, p.isHidden, now)
		logLateDepartures(p.loop.Log(), before, d)
		d.PruneTokens()
		p.metadata.ForgetUnknown()
	}
	for _, id := range updated {
		m, isListed := d.Find(id.Addr())
		if known, ok := p.core.Member(id.Addr()); !isListed && ok && !known.Active() && !p.isHidden(id.Addr()) {
			m = foundMember(known, now) // The core has no notification for a gone member of the saved state.
		}
		if m.ID == id {
			m.Metadata = p.metadata.Of(id)
			d.Set(m)
		}
	}
	p.finish(d, before, events, now)
	// A comparison that finds nothing counts too, so the saved state is checked every minute.
	return true
}

// Restore publishes the first view, without logging that its members are up. publish must add the
// core's notifications and call Publish. saved is nil if the node has no saved state.
func (p *Publisher) Restore(saved *statefile.State, publish func()) {
	p.isRestoring = true
	publish()
	if saved != nil {
		p.inheritSaved(saved.Accounts())
	}
	p.isRestoring = false
}

// finish logs the events of a draft, and makes it the current view.
func (p *Publisher) finish(d draft, before *view.View, events []view.Event, now time.Time) {
	log, after, logged := p.loop.Log(), d.Done(), len(events)
	for _, e := range events {
		if !p.isRestoring {
			logEvent(log, e)
		}
	}
	// Only watchers and the debug log need the remaining events.
	if log.Enabled(context.Background(), slog.LevelDebug) || !p.members.PublishIfUnwatched(after) {
		events = d.complete(before, events, now)
		for _, e := range events[logged:] {
			logEvent(log, e)
		}
		p.members.Publish(after, events)
	}
	spareEvents.Put(events)
}

// applyAll applies notifications to a draft, and returns their events.
func (p *Publisher) applyAll(d draft, notes []swim.Notification[swim.ID], now time.Time, clock swim.Instant) []view.Event {
	events := slices.Grow(spareEvents.Get(), len(notes))
	d.Grow(len(notes))
	for _, note := range notes {
		if note.Kind == swim.NotifyConfirmed {
			p.confirm(d, note)
			continue
		}
		delete(p.forgotten, note.Member.ID.Addr())
		e := d.apply(note, p.metadata.Of(note.Member.ID), now, clock)
		if note.Kind == swim.NotifyDown && p.mayBeOldNews(note) {
			e.Member = d.markEarlier(e.Member)
		}
		e.Member = p.settleOverdue(d, e.Member)
		if hasCause(note) {
			e.Member.Cause.Probe = p.failedProbe(e.Member.ID, e.Member.Incarnation) // The cause is not shared yet.
			p.addPublic(e.Member.Cause)
		}
		switch last := len(events) - 1; {
		case note.Kind == swim.NotifyUpdated: // The event follows when the new metadata has arrived.
		case note.Kind == swim.NotifyGone && last >= 0 && events[last].Kind == view.EventSuspect && events[last].Member.ID == e.Member.ID:
			events[last] = e
		default:
			events = append(events, e)
		}
	}
	return events
}

// addPublic completes a new cause, which may be nil. After that the cause must not change.
func (p *Publisher) addPublic(c *view.Cause) {
	if c != nil {
		c.Public = p.publicCause(c)
	}
}

// mayBeOldNews reports whether a departure may have happened while this node was away. Its own
// probes then find a death late too.
func (p *Publisher) mayBeOldNews(note swim.Notification[swim.ID]) bool {
	return p.isInquiring() && (note.Cause.LastHeard == 0 || note.Cause.Accuser == swim.ID{})
}

// Peers returns the other active members, even if they are held back. A member without metadata that
// never answered is left out, because it may not exist.
func (p *Publisher) Peers() (peers []view.Member) {
	for m := range p.members.View().All() {
		if m.IsPeer() && (m.Metadata != "" || !p.core.Unanswered(m.ID)) {
			peers = append(peers, m)
		}
	}
	for _, m := range p.arrivals.Held() {
		peers = append(peers, memberOf(m, time.Now()))
	}
	return peers
}

// Check verifies that the view has our identity, and every active member that is not held back.
func (p *Publisher) Check() error {
	v := p.members.View()
	if self := p.core.Self(); v.Self().ID != self.ID {
		return loop.Violation("we are %v, and %v in the view", self.ID, v.Self().ID)
	}
	for m := range p.core.Active() {
		if shown, _ := v.Find(m.ID.Addr()); !p.arrivals.Holds(m.ID.Addr()) && (shown.ID != m.ID || shown.State != m.State) {
			return loop.Violation("the core has %v, and the view %v", m, shown)
		}
	}
	for m := range v.All() {
		if m.Cause != nil && m.Cause.Public == nil {
			return loop.Violation("the cause of %v has no public form", m)
		}
	}
	return errors.Join(v.Check(), p.arrivals.Check())
}
