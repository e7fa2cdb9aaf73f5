package selkie

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/lineage"
	"github.com/selkie-go/selkie/internal/node/arrival"
	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

// The publisher turns the notifications of the core and new metadata into views and events. The loop
// owns it.
type publisher struct {
	loop *loop.Loop
	core loop.Core

	members     *members
	metadata    *metadata.Store
	failedProbe func(id ID, incarnation uint64) liveness.FailedProbe // It returns our latest unrefuted probe.

	arrivals   arrival.Queue
	forgotten  map[swim.Addr]ID // by [Node.Forget]
	compared   swim.Instant     // when the view was last compared with the core
	departures uint64           // The core's count of late departures, such as removals, at the latest comparison.
	// isRestoring says that the members come from a saved state, so the log must not claim that they are up.
	isRestoring bool
}

var spareEvents arrival.Pool[Event]

func newPublisher(l *loop.Loop, m *members, s *metadata.Store, probes func(ID, uint64) liveness.FailedProbe) *publisher {
	return &publisher{loop: l, core: l.Core(), members: m, metadata: s, failedProbe: probes, forgotten: make(map[swim.Addr]ID)}
}

// add queues a notification for publish.
func (p *publisher) add(note swim.Notification[ID]) {
	p.arrivals.Add(note, note.Member.Metadata > 0 && p.metadata.Of(note.Member.ID) == "", p.loop.Clock())
}

// due returns when publish has work without a new notification.
func (p *publisher) due() swim.Instant { return min(p.arrivals.Due(), p.compareDue()) }

// publish replaces the view and sends events to the watchers. It reports whether there was work.
func (p *publisher) publish() bool {
	updated := p.metadata.TakeUpdated()
	for _, id := range updated {
		if p.loop.IsActive(id) {
			p.arrivals.Release(id.Addr())
		}
	}
	self := memberOf(p.core.Self(), time.Time{})
	self.Self, self.metadata = true, p.metadata.Own()
	before := p.members.view()
	hasNews := len(updated) > 0 || !before.self.same(self)
	clock := p.loop.Clock()
	notes := p.arrivals.Take(clock)
	compare := len(notes) == 0 && p.compareDue() <= clock // the sizes differ until notes are applied
	if len(notes) == 0 && !hasNews && !compare {
		return false
	}
	now := time.Now()
	self.Since = now
	d := before.edit()
	if old := d.self.ID.Addr(); old != self.ID.Addr() {
		d.remove(old)
	}
	d.set(self)
	events := p.applyAll(d, notes, now, clock)
	arrival.Notifications.Put(notes)
	if compare {
		p.compared = clock
		p.departures = p.core.Stats().LateDepartures
		p.pruneForgotten()
		d.compare(p.core.Known(), p.loop.IsKnown, p.isHidden, now)
		d.tokens = d.tokens.among(d.all())
		p.metadata.ForgetUnknown()
	}
	for _, id := range updated {
		m, isListed := d.find(id.Addr())
		if known, ok := p.core.Member(id.Addr()); !isListed && ok && !known.Active() && !p.isHidden(id.Addr()) {
			m = memberOf(known, now) // The core has no notification for a gone member of the saved state.
		}
		if m.ID == id {
			m.metadata = p.metadata.Of(id)
			d.set(m)
		}
	}
	p.finish(d, before, events, now)
	return true
}

// finish logs the events of a draft, and makes it the current view.
func (p *publisher) finish(d *draft, before *view, events []Event, now time.Time) {
	log, after, logged := p.loop.Log(), d.done(), len(events)
	for _, e := range events {
		if !p.isRestoring {
			logEvent(log, e)
		}
	}
	// Only watchers and the debug log need the remaining events.
	if log.Enabled(context.Background(), slog.LevelDebug) || !p.members.publishIfUnwatched(after) {
		events = d.complete(before, events, now)
		for _, e := range events[logged:] {
			logEvent(log, e)
		}
		p.members.publish(after, events)
	}
	spareEvents.Put(events)
}

// applyAll applies notifications to a draft, and returns their events.
func (p *publisher) applyAll(d *draft, notes []swim.Notification[ID], now time.Time, clock swim.Instant) []Event {
	events := slices.Grow(spareEvents.Get(), len(notes))
	d.changed = slices.Grow(d.changed, len(notes))
	for _, note := range notes {
		if note.Kind == swim.NotifyConfirmed {
			d.confirm(note)
			continue
		}
		delete(p.forgotten, note.Member.ID.Addr())
		e := d.apply(note, p.metadata.Of(note.Member.ID), now, clock)
		if hasCause(note) {
			e.Member.Cause.Probe = FailedProbe(p.failedProbe(e.Member.ID, e.Member.Incarnation)) // The cause is not shared yet.
			e.Cause = e.Member.Cause
		}
		switch last := len(events) - 1; {
		case note.Kind == swim.NotifyUpdated: // The event follows when the new metadata has arrived.
		case note.Kind == swim.NotifyGone && last >= 0 && events[last].Kind == EventSuspect && events[last].Member.ID == e.Member.ID:
			events[last] = e
		default:
			events = append(events, e)
		}
	}
	return events
}

func hasCause(note swim.Notification[ID]) bool {
	return note.Kind == swim.NotifyDown || note.Kind == swim.NotifySuspect || note.Kind == swim.NotifyGone
}

// peers returns the other active members, even if they are held back. A member without metadata that
// never answered is left out, because it may not exist.
func (p *publisher) peers() (peers []Member) {
	for m := range p.members.view().all() {
		if isPeer(m) && (m.metadata != "" || !p.core.Unanswered(m.ID)) {
			peers = append(peers, m)
		}
	}
	for _, m := range p.arrivals.Held() {
		peers = append(peers, memberOf(m, time.Now()))
	}
	return peers
}

// check verifies that the view has our identity, and every active member that is not held back.
func (p *publisher) check() error {
	v := p.members.view()
	if self := p.core.Self(); v.self.ID != self.ID {
		return loop.Violation("we are %v, and %v in the view", self.ID, v.self.ID)
	}
	for m := range p.core.Active() {
		if shown, _ := v.find(m.ID.Addr()); !p.arrivals.Holds(m.ID.Addr()) && (shown.ID != m.ID || shown.State != m.State) {
			return loop.Violation("the core has %v, and the view %v", m, shown)
		}
	}
	return errors.Join(v.check(), p.arrivals.Check())
}

func memberOf(m swim.Member[ID], since time.Time) Member {
	return Member{ID: m.ID, Incarnation: uint64(m.Incarnation), State: m.State, Since: since}
}

// apply applies a notification to the view, and returns its event.
func (d *draft) apply(note swim.Notification[ID], known metadata.Encoded, now time.Time, clock swim.Instant) Event {
	e := Event{Time: now, Kind: kindOf(note), Member: d.self, Old: note.Old}
	switch note.Kind {
	case swim.NotifyRejoin:
		d.rejoins++
		return e
	case swim.NotifyActive, swim.NotifyIdle, swim.NotifyDefunct, swim.NotifyConflict:
		return e
	}
	e.Member = memberOf(note.Member, now)
	e.Member.metadata = known
	if hasCause(note) {
		e.Member.Cause = causeOf(note, now, clock)
	}
	at := note.Member.ID.Addr()
	if at == d.self.ID.Addr() { // we have taken its address
		d.changed = append(d.changed, at)
		return e
	}
	e.Member = d.set(e.Member)
	return e
}

// confirm adds the second accuser to the cause of a suspect, so that callers can avoid its services. A suspect without
// services stays as it is, because an event would only make work for the watchers on a network that is already bad.
func (d *draft) confirm(note swim.Notification[ID]) {
	m, _ := d.find(note.Member.ID.Addr())
	if m.ID != note.Member.ID || m.State != Suspect || m.Cause == nil {
		return
	}
	for range m.Services() {
		cause := *m.Cause
		cause.Accuser, cause.Others, cause.Confirmed = note.Cause.Accuser, note.Cause.Others, int(note.Cause.Confirmed)
		m.Cause = &cause
		d.set(m)
		return
	}
}

// complete adds an event for each change that has none yet, so that the events always add up to the
// members.
func (d *draft) complete(before *view, events []Event, now time.Time) []Event {
	if len(d.changed) == 0 {
		return events
	}
	latest := make(map[swim.Addr]int, len(d.changed)) // the place of the last event about each
	for i := range events {
		latest[events[i].Member.ID.Addr()] = i
	}
	for _, at := range d.changed {
		var last Member
		if i, ok := latest[at]; !ok {
			last, _ = before.find(at)
		} else if events[i].Kind != EventForgotten {
			last = events[i].Member
		}
		m, _ := d.find(at)
		if m == last {
			continue
		}
		e := Event{Time: now, Kind: EventUpdated, Member: m}
		if m == (Member{}) {
			e.Kind, e.Member = EventForgotten, last
		}
		latest[at] = len(events)
		events = append(events, e)
	}
	return events
}

// eventKinds has the event for each notification.
var eventKinds = map[swim.NotificationKind]EventKind{
	swim.NotifyUp:       EventUp,
	swim.NotifyDown:     EventDown,
	swim.NotifyRename:   EventRestarted,
	swim.NotifySuspect:  EventSuspect,
	swim.NotifyGone:     EventSuspect,
	swim.NotifyRefuted:  EventRefuted,
	swim.NotifyUpdated:  EventUpdated,
	swim.NotifyActive:   EventActive,
	swim.NotifyIdle:     EventIdle,
	swim.NotifyDefunct:  EventDefunct,
	swim.NotifyRejoin:   EventRejoined,
	swim.NotifyConflict: EventConflict,
}

func kindOf(note swim.Notification[swim.ID]) EventKind {
	if note.Kind == swim.NotifyDown && note.Member.State == Left {
		return EventLeft
	}
	if note.Kind == swim.NotifyRename && lineage.IsSameProcess(note.Old.Generation(), note.Member.ID.Generation()) {
		return EventUpdated
	}
	return eventKinds[note.Kind]
}

func causeOf(note swim.Notification[ID], now time.Time, clock swim.Instant) *Cause {
	return &Cause{
		State:     note.Member.State,
		Proof:     note.Cause.Proof,
		Accuser:   note.Cause.Accuser,
		Others:    note.Cause.Others,
		Confirmed: int(note.Cause.Confirmed),
		Gossiped:  note.Cause.Gossiped,
		LastHeard: timeOf(note.Cause.LastHeard, now, clock),
	}
}

// logEvent logs an event. Events about this node are rarer and more important.
func logEvent(log *slog.Logger, e Event) {
	if e.Kind != EventConflict && e.Kind != EventRejoined && !log.Enabled(context.Background(), slog.LevelInfo) {
		return // Building the attributes would slow down a mass join.
	}
	switch e.Kind {
	case EventSuspect, EventRefuted, EventUpdated, EventForgotten:
		log.Debug(e.Kind.String(), logAttrs(e.Member, "incarnation", e.Member.Incarnation)...)
	case EventDown:
		log.Info(e.Kind.String(), logAttrs(e.Member, "cause", *e.Member.Cause)...)
	case EventConflict:
		log.Warn("another node uses our address", "claimed", e.Old)
	case EventRejoined:
		log.Warn("this member was declared down, and rejoined", "generation", e.Member.ID.Generation())
	default:
		log.Info(e.Kind.String(), logAttrs(e.Member)...)
	}
}

// logAttrs returns the attributes of a line about a member, followed by more. It shortens a long name.
func logAttrs(m Member, more ...any) []any {
	attrs := []any{"member", m.Addr()}
	if name := m.Name(); name != "" {
		attrs = append(attrs, "name", fmt.Sprintf("%.80s", name))
	}
	return append(attrs, more...)
}

// How often the view is compared with the core, which does not notify that it forgets a member,
// or learns of one that was down before: soon if their sizes differ, and now and then in case
// the sizes only seem to agree.
const (
	compareSoon = time.Second
	compareRest = time.Minute
)

// compareDue returns when to compare the view with the core.
func (p *publisher) compareDue() swim.Instant {
	if s := p.core.Stats(); s.LateDepartures != p.departures || s.Alive+s.Suspect+s.Unconfirmed+s.Down+s.Left+1 != p.members.view().size+p.arrivals.Len()+len(p.forgotten) {
		return p.compared.Add(compareSoon)
	}
	return p.compared.Add(compareRest)
}

// compare makes the view hold ourselves and the known members, without hidden members.
func (d *draft) compare(known iter.Seq[swim.Member[ID]], isKnown, isHidden func(swim.Addr) bool, now time.Time) {
	for m := range known {
		if !isHidden(m.ID.Addr()) {
			d.set(memberOf(m, now))
		}
	}
	var forgotten []swim.Addr
	for m := range d.all() {
		if !m.Self && !isKnown(m.ID.Addr()) {
			forgotten = append(forgotten, m.ID.Addr())
		}
	}
	for _, at := range forgotten {
		d.remove(at)
	}
}

func (p *publisher) forget(id ID) error {
	err := p.checkGone(id, "forgotten")
	if err == nil {
		p.unlist([]ID{id})
	}
	return err
}

// checkGone returns an error unless a listed member is down or has left.
func (p *publisher) checkGone(id ID, verb string) error {
	switch m, ok := p.members.view().find(id.Addr()); {
	case !ok || m.ID != id || m.Self:
		return fmt.Errorf("selkie: %v is not another member of the cluster", id.Addr())
	case m.State.Active():
		return fmt.Errorf("selkie: %v is %v: only a member that is down or has left can be %s", id.Addr(), m.State, verb)
	}
	return nil
}

// unlist removes members that are down or have left from the view, although the core still has their records.
func (p *publisher) unlist(ids []ID) {
	if len(ids) == 0 {
		return
	}
	before := p.members.view()
	d := before.edit()
	for _, id := range ids {
		p.forgotten[id.Addr()] = id
		d.remove(id.Addr())
		p.loop.Log().Info("forgotten", "member", id.Addr())
	}
	events := d.complete(before, nil, time.Now())
	p.members.publish(d.done(), events)
}

// disown marks the failures of the given members as learnt by gossip, not observed. They went down while this node
// was away, so their silence does not mean that it is cut off, and their endpoints are not kept as stale ones.
func (p *publisher) disown(ids []ID) {
	if len(ids) == 0 {
		return
	}
	before := p.members.view()
	d := before.edit()
	for _, id := range ids {
		if m, _ := d.find(id.Addr()); m.ID == id && m.fellSilent() {
			m.Cause = &Cause{State: Down, Gossiped: true}
			d.set(m)
		}
	}
	events := d.complete(before, nil, time.Now())
	p.members.publish(d.done(), events)
}

// isHidden reports whether the record at an address is kept out of the view. The loop calls it.
func (p *publisher) isHidden(at swim.Addr) bool {
	_, forgotten := p.forgotten[at]
	return forgotten || p.arrivals.Holds(at)
}

// pruneForgotten keeps only the identities that the core has records of, which bounds their number.
func (p *publisher) pruneForgotten() {
	maps.DeleteFunc(p.forgotten, func(at swim.Addr, id ID) bool {
		m, _ := p.core.Member(at)
		return m.ID != id
	})
}

// timeOf converts an instant of the core, given the current time of both clocks. Zero stays zero.
func timeOf(at swim.Instant, now time.Time, clock swim.Instant) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return now.Add(at.Sub(clock))
}

// A FailedProbe says over which paths this node probed a member without an answer.
type FailedProbe struct {
	Time    time.Time // of its end
	Helpers int       // members that were asked to probe, too
	Nacks   int       // helpers that reported no answer
	Stream  bool      // the ping was also tried over a stream
}
