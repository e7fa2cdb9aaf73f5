package replication

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file decides when whole copies are compared: after joining, after being declared down, and when digests differ.

// A digest is that of the store of another member.
type digest struct {
	from swim.ID
	sum  uint64
}

// A seed is a member through which we have joined.
type seed struct {
	id     swim.ID
	copied chan struct{}
}

var errRefused = errors.New("some entries found no room")

// Compare takes the digest of another member. It does not wait.
func (m *Maps) Compare(from swim.ID, sum uint64) {
	select {
	case m.digests <- digest{from, sum}:
	default: // a repair runs, and more digests will come
	}
}

// Copy exchanges entries with a member through which we have joined. It does not wait. The channel is
// closed after that, and after an attempt to complete the copy.
func (m *Maps) Copy(from swim.ID) <-chan struct{} {
	s := seed{from, make(chan struct{})}
	select {
	case m.seeds <- s:
	default: // its digest leads to the same
		close(s.copied)
	}
	return s.copied
}

// IsComplete reports whether we have the entries that the cluster had when we joined.
func (m *Maps) IsComplete() bool { return m.isComplete.Load() }

// SetIncomplete says that there is a new cluster to copy from.
func (m *Maps) SetIncomplete() {
	m.isComplete.Store(false)
	m.wasAlone.Store(false)
	m.awaited.Store(nil)
}

// setComplete says that we have the entries of the cluster, from a member that had all of them. The member
// is zero if none had.
func (m *Maps) setComplete(from swim.ID) {
	m.isComplete.Store(true)
	m.wasAlone.Store(false)
	m.completed.Notify()
	m.sources.clear()
	if !m.cfg.HasMembers() {
		m.cfg.Copied(from, true)
	}
}

// Awaited returns a member whose search for a cluster keeps our copy incomplete, or zero. It does not wait.
func (m *Maps) Awaited() swim.ID {
	if id := m.awaited.Load(); id != nil && !m.IsComplete() {
		return *id
	}
	return swim.ID{}
}

// Heard notes that a packet of a member has come. It does not wait.
func (m *Maps) Heard(from swim.ID) {
	if !m.IsComplete() || m.wasAlone.Load() {
		m.sources.note(from, false)
	}
	if m.catchUps.Load() > 0 {
		m.offerCatchUp(from)
	}
}

// maxCatchUps is how many members are tried after we were declared down. After that, digests find the difference.
const maxCatchUps = 3

// NoteDeclaredDown notes that a member has told us that we were declared down, so writers have left us out. Digests
// would show that late: they come with the answers to our probes, which are rare after an outage. It does not wait.
func (m *Maps) NoteDeclaredDown(from swim.ID) {
	m.catchUps.Store(maxCatchUps)
	m.offerCatchUp(from)
}

func (m *Maps) offerCatchUp(with swim.ID) {
	select {
	case m.heard <- with:
	default:
	}
}

// catchUp gets the writes that we missed while we were down.
func (m *Maps) catchUp(ctx context.Context, with swim.ID) {
	if m.catchUps.Load() <= 0 || !m.cluster.Members().IsActive(with) {
		return
	}
	left := m.catchUps.Add(-1)
	switch flags, err := m.repair(ctx, with, true); {
	case errors.Is(err, rpc.ErrOlder):
		m.sketch(with)
	case flags&flagComplete == 0:
		return
	}
	m.catchUps.CompareAndSwap(left, 0) // unless it has happened again meanwhile
}

// LostSource returns a member that may have the entries of the cluster and was lost before we had them, or
// zero. It does not wait.
func (m *Maps) LostSource(isLost func(swim.ID) bool) swim.ID { return m.sources.lacking(isLost) }

// isWaiting reports whether we know of a member or a seed that may have more than those that we have
// copied.
func (m *Maps) isWaiting() bool {
	return m.cfg.IsSearching() || m.sources.lacking(m.cluster.Members().hasNotLeft) != swim.ID{}
}

// SetAlone says that there is no cluster to copy from.
func (m *Maps) SetAlone() {
	m.wasAlone.Store(true)
	if !m.isComplete.Swap(true) {
		m.completed.Notify()
	}
}

// isCompleteAt reports whether a member that answers with some flags has the entries of the cluster. One
// that was alone has either founded the cluster, or has been restarted without seeds beside it.
func (m *Maps) isCompleteAt(id swim.ID, flags byte) bool {
	startedBefore := func(other swim.ID) bool { return other.Generation() < id.Generation() }
	return flags&flagComplete != 0 && (flags&flagWasAlone == 0 || !slices.ContainsFunc(m.possibleSources(), startedBefore))
}

// possibleSources returns the members that may have the entries of the cluster.
func (m *Maps) possibleSources() []swim.ID { return m.cfg.WithoutAbsent(m.cluster.Members().Active()) }

// Run repairs the copy, with one member at a time, until the context ends.
func (m *Maps) Run(ctx context.Context) {
	for {
		select {
		case s := <-m.seeds:
			_, _ = m.copyFrom(ctx, s.id) // complete tries others
			m.complete(ctx)
			close(s.copied)
		case id := <-m.heard:
			m.catchUp(ctx, id)
		case d := <-m.digests:
			m.compare(ctx, d)
			m.complete(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// fluxPeriods is for how many periods writes that are on their way postpone a repair, at least. At most it is twice that.
const fluxPeriods = 30

// crashPeriods is for how many periods after a crash repairs are as frequent as in a small cluster.
const crashPeriods = 60

// NoteCrash notes that a member has ended without leaving, so that only a few may have its last writes. It does not wait.
func (m *Maps) NoteCrash() { m.crashedAt.Store(new(time.Now())) }

// isInFlux reports whether writes that are on their way explain why a digest differs from ours. Among many writers that is
// always so, and repairs are rare unless a member has crashed.
func (m *Maps) isInFlux(d digest) bool {
	ours, crashedAt := m.Status(), m.crashedAt.Load()
	switch {
	case d.sum == 0:
		return false
	case !m.IsComplete() || ours.Matches(d.sum):
		m.nextRepair = time.Time{}
		return false
	case ours.Matches(0):
		return !replica.IsSettled(d.sum)
	case crashedAt != nil && time.Since(*crashedAt) < crashPeriods*m.cfg.Period:
		return false
	case replica.IsSettled(d.sum&ours.Digest(m.cfg.Now())) || m.cluster.Tree() == nil:
		return false
	}
	return m.postponeRepair()
}

// postponeRepair reports whether a repair may still wait for writes that are on their way. Some may always be.
func (m *Maps) postponeRepair() bool {
	if m.nextRepair.IsZero() {
		m.nextRepair = time.Now().Add(fluxPeriods*m.cfg.Period + rand.N(fluxPeriods*m.cfg.Period))
	}
	return time.Now().Before(m.nextRepair)
}

// compare repairs the copy with a member whose digest calls for that (rule W9).
func (m *Maps) compare(ctx context.Context, d digest) {
	if m.isInFlux(d) {
		m.With(func(s *replica.Store) { s.NoteMeeting(m.cfg.Now()) })
		return
	}
	var differs, isEqual bool
	m.With(func(s *replica.Store) { differs, isEqual = s.Differs(m.cfg.Now(), d.sum), s.Summary().Matches(d.sum) })
	if s := m.Status(); s.Matches(d.sum) {
		m.out.markSafe(s.writes)
		m.matched.Store(&d)
		m.unmerged.noteRepair(d.from, nil)
	}
	isComplete := m.IsComplete()
	if isComplete && !differs {
		return
	}
	// Entries would travel twice while the member is still copying, or while writes between us are on their way.
	var isDeclined bool
	_, err := m.runRepair(ctx, m.store.NewRepair(), d.from, func(flags byte) bool {
		hasBacklog := flags&flagSending != 0 || m.out.isBehind(d.from)
		isDeclined = isComplete && (flags&flagComplete == 0 || hasBacklog && m.postponeRepair())
		return !isDeclined
	})
	if !isDeclined {
		m.nextRepair = time.Time{}
	}
	switch {
	case !errors.Is(err, rpc.ErrOlder):
	case differs:
		m.sketch(d.from)
	case isEqual: // this is enough where no stream works
		if d.sum == 0 { // or the packet had no room for the digest
			_, _ = m.copyFrom(ctx, d.from)
		}
		m.setComplete(d.from)
	}
}

const (
	// maxSources is how many members are asked for a complete copy.
	maxSources = 8
	// maxPasses is how often in a row they are asked.
	maxPasses = 8
)

// complete completes our copy, if it can. When all members start together none has a complete one. Then it
// is that of the oldest members together, once none of us waits for another one.
func (m *Maps) complete(ctx context.Context) {
	if m.IsComplete() || m.isStillWaiting(ctx) {
		return
	}
	copied := make(map[swim.ID]bool)
	// A wait often ends because a member has appeared, which we may not know of yet. So two passes in a row
	// have to find that nobody waits.
	wasWaiting := true
	for pass := 0; !m.IsComplete(); pass++ {
		var awaited swim.ID
		isWaiting := m.isWaiting() // before, or a seed could answer between the two
		sources := m.possibleSources()
		slices.SortFunc(sources, func(a, b swim.ID) int { return cmp.Compare(a.Generation(), b.Generation()) })
		hasAll := len(sources) > 0
		for _, id := range sources[:min(len(sources), maxSources)] {
			if copied[id] {
				continue
			}
			flags, err := m.copyFrom(ctx, id)
			if m.IsComplete() {
				return
			}
			copied[id] = err == nil && flags&flagWaiting == 0
			hasAll = hasAll && err == nil
			if flags&flagWaiting != 0 {
				isWaiting, awaited = true, id
			}
		}
		switch {
		case !hasAll:
			return
		case !wasWaiting && !isWaiting:
			m.setComplete(swim.ID{})
		case pass == maxPasses: // the next digest leads here again
			m.awaited.Store(&awaited)
			return
		case sleep(ctx, m.cfg.RoundTrip/2, nil) != nil: // more members may be about to appear
			return
		}
		wasWaiting = isWaiting
	}
}

// isStillWaiting reports whether the reason for a long wait still holds. Such a wait may last for hours, so
// this asks at most one member, where the passes of complete ask many.
func (m *Maps) isStillWaiting(ctx context.Context) bool {
	awaited := m.awaited.Load()
	if awaited == nil {
		return false
	}
	if m.isWaiting() {
		return true
	}
	if m.cluster.Members().IsActive(*awaited) {
		if flags, _ := m.copyFrom(ctx, *awaited); flags&flagWaiting != 0 {
			return true
		}
	}
	m.awaited.Store(nil)
	return false
}

// copyFrom gets all entries of a member of any version, and returns its flags.
func (m *Maps) copyFrom(ctx context.Context, id swim.ID) (flags byte, err error) {
	flags, err = m.repair(ctx, id, false)
	switch {
	case errors.Is(err, errRefused):
		return flags, nil
	case errors.Is(err, rpc.ErrOlder):
		if err = m.cluster.Exchange(ctx, id, replica.WantAll()); err == nil {
			m.setComplete(id)
		}
	}
	return flags, err
}

// repair makes our copy and that of a member equal, and returns the flags of its answers together. With
// unlessJoining it leaves that to a member that is still copying, or the entries would travel twice.
func (m *Maps) repair(ctx context.Context, with swim.ID, unlessJoining bool) (all byte, err error) {
	return m.runRepair(ctx, m.store.NewRepair(), with, func(flags byte) bool { return !unlessJoining || flags&flagComplete != 0 })
}

// runRepair is like repair. It calls goesOn with the flags of each answer, and stops if that returns false.
func (m *Maps) runRepair(ctx context.Context, r *replica.Repair, with swim.ID, goesOn func(flags byte) bool) (all byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, longestRepair*max(m.cfg.RoundTrip, time.Second/2))
	defer cancel()
	var question []byte
	writes, isComplete := m.Status().writes, true
	m.With(func(*replica.Store) { question = r.Next(m.cfg.Now()) })
	for question != nil {
		answer, flags, err := m.call(ctx, with, question)
		if err != nil || !goesOn(flags) {
			return 0, err
		}
		isComplete, all = isComplete && m.isCompleteAt(with, flags), all|flags
		m.With(func(*replica.Store) {
			if err = r.Handle(m.cfg.Now(), answer); err == nil {
				question = r.Next(m.cfg.Now())
			}
		})
		if err != nil {
			return 0, err
		}
	}
	m.unmerged.noteRepair(with, r.Disputed)
	if isComplete {
		m.setComplete(with)
	} else if !m.IsComplete() {
		m.sources.note(with, true)
		if !m.cfg.HasMembers() {
			m.cfg.Copied(with, false)
		}
	}
	if r.Refused {
		return all, errRefused
	}
	if all&flagLeaving == 0 {
		m.out.markSafe(writes)
	}
	return all, nil
}

// longestRepair is after how many round trips a slow member makes way for another. What has arrived until
// then stays.
const longestRepair = 120
