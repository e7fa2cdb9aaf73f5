package reach

import (
	"math"
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

const (
	// Pause is the least time between two checks. While a fault lasts it grows to longestPause,
	// unless that makes the member unready. While no witness answers it grows to longestSearch.
	Pause         = 5 * time.Second
	longestPause  = 30 * time.Second
	longestSearch = 10 * time.Minute

	// Witnesses is how many members are asked once a path has failed. Until then, a single member
	// is asked.
	Witnesses = 3
	// A path counts as broken once it has failed in this many rounds in a row.
	strikes = 3

	// shortMemory is how long a packet proves that its sender is alive, as long as we have not been
	// declared down.
	shortMemory = 15 * time.Second

	never = swim.Instant(math.MaxInt64)
)

// A Monitor decides when the paths are tried and with whom, and keeps what was found. A check is
// one round of trials, or more until each path has worked or counts as broken.
type Monitor struct {
	memory time.Duration // While we are declared down, a packet proves for this long that its sender is alive.
	isDown bool          // Members have declared us down, and no witness has answered since.

	due, ended swim.Instant // due is when the next round begins, and ended is when the last round ended.
	began      swim.Instant // began is when the latest round began.
	isRunning  bool
	isOpen     bool          // The last round has left something to find out, or a path is broken.
	pause      time.Duration // This pause follows a round that brought no news.
	rounds     int           // rounds counts the rounds since the start, up to strikes.

	hint     swim.ID           // hint is the witness to ask next, or zero if any will do.
	retained []retainedWitness // The witnesses of the last round are asked again.
	paths    [numPaths]finding
}

type retainedWitness struct {
	Witness
	isSilent bool
	heard    swim.Instant // heard is when the witness last sent a packet while it did not answer us, or 0.
}

type finding struct {
	strikes int
	trials  []Trial // The path last failed in these trials.
}

func (f *finding) isBroken() bool { return f.strikes >= strikes }

// NewMonitor returns a monitor that waits for the first call of [Monitor.Suspect]. Members that
// have declared us down send a packet at intervals no longer than memory.
func NewMonitor(memory time.Duration) *Monitor {
	return &Monitor{memory: memory, due: never, pause: Pause}
}

// Due returns when to call [Monitor.Begin].
func (m *Monitor) Due() swim.Instant {
	if m.isRunning {
		return never
	}
	return m.due
}

// Suspect asks for a check at a time, but at least a [Pause] after the last check. If with is not
// zero, it is the first witness.
func (m *Monitor) Suspect(at swim.Instant, with swim.ID) {
	if with != (swim.ID{}) {
		m.hint = with
	}
	if m.ended != 0 {
		at = max(at, m.pausedUntil())
	}
	if !m.isBroken() {
		m.due = min(m.due, at)
	}
}

// pausedUntil returns when a symptom may cause the next round. After a round that found nothing,
// the pause counts from its beginning, because a fault may have begun since then. On a full link,
// that round takes several seconds.
func (m *Monitor) pausedUntil() swim.Instant {
	if m.isOpen {
		return m.ended.Add(Pause)
	}
	return m.began.Add(Pause)
}

// Heard records that a packet arrived from a member.
func (m *Monitor) Heard(now swim.Instant, from swim.ID) {
	for i := range m.retained {
		if s := &m.retained[i]; s.isSilent && s.ID == from {
			if s.heard == 0 {
				m.due = min(m.due, now)
			}
			s.heard = now
		}
	}
}

// DeclaredDown notes that other members have agreed that we are down. This shows that they reach
// each other, but not us.
func (m *Monitor) DeclaredDown(now swim.Instant) {
	if m.isDown = true; m.isOpen {
		m.due = min(m.due, now)
	}
}

// Begin begins a round, and returns its witnesses. The candidates come in the order of preference,
// and may repeat. [Monitor.Finish] must follow, even if there is none.
func (m *Monitor) Begin(now swim.Instant, candidates []Witness) []Witness {
	var all []Witness
	add := func(w Witness) {
		if w.ID != (swim.ID{}) && !slices.ContainsFunc(all, func(o Witness) bool { return o.ID.Addr() == w.ID.Addr() }) {
			all = append(all, w)
		}
	}
	most := 1
	if m.isOpen {
		for _, s := range m.retained {
			add(s.Witness)
		}
		most = max(Witnesses, len(all)+1) // One witness is new, in case the earlier witnesses are at fault.
	} else {
		add(Witness{ID: m.hint, LastSeen: now})
	}
	for _, w := range candidates {
		if len(all) == most {
			break
		}
		add(w)
	}
	m.isRunning = true
	m.due = never
	m.hint = swim.ID{}
	m.began = now
	return all
}

// Finish ends a round.
func (m *Monitor) Finish(now swim.Instant, trials []Trial) {
	m.isDown = m.isDown && !slices.ContainsFunc(trials, func(t Trial) bool { return t.HasAnswered })
	memory := shortMemory
	if m.isDown {
		memory = m.memory
	}
	for i, t := range trials {
		trials[i].isHeard = slices.ContainsFunc(m.retained, func(s retainedWitness) bool { return s.ID == t.ID && s.heard != 0 && now.Sub(s.heard) < memory })
	}
	living := slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return !t.isAlive() })
	hasNews := !m.isOpen // The first round has a single witness, so the second follows at once.
	for path := range numPaths {
		hasNews = m.paths[path].take(path, living) || hasNews
	}
	m.retain(now, trials)
	m.isRunning = false
	m.ended = now
	m.rounds = min(m.rounds+1, strikes)
	m.isOpen = !slices.ContainsFunc(living, func(t Trial) bool { return t.isComplete() }) ||
		slices.ContainsFunc(m.paths[:], func(f finding) bool { return f.strikes > 0 })

	var wait time.Duration
	switch {
	case !m.isOpen:
		m.pause = Pause
		m.retained = nil
		m.rounds = strikes
		if m.due != never { // There were symptoms meanwhile.
			m.due = m.pausedUntil()
		}
		return
	case hasNews:
		m.pause = Pause
	case m.IsUnreachable():
		wait = Pause
	case m.isBroken():
		wait = m.pause
		m.pause = min(2*m.pause, longestPause)
	default:
		wait = m.pause
		m.pause = min(2*m.pause, longestSearch)
	}
	if m.due != never { // There were symptoms during the round.
		wait = min(wait, Pause)
	}
	m.due = now.Add(wait)
}

// Abandon ends a round in place of [Monitor.Finish], without a result. The next one is due after a
// [Pause].
func (m *Monitor) Abandon(now swim.Instant) {
	m.isRunning = false
	m.due = now.Add(Pause)
}

// IsOpen reports whether the last round has left something to find out, or a path is broken.
func (m *Monitor) IsOpen() bool { return m.isOpen }

// Skip cancels the check that is due, because all paths are known to work.
func (m *Monitor) Skip() {
	m.due = never
	m.rounds = strikes
}

// Delay moves the round that is due to a later time. A call of [Monitor.Suspect] can bring it
// forward again.
func (m *Monitor) Delay(until swim.Instant) { m.due = until }

// Postpone delays the next round, so that a member that is about to become available can serve as a
// witness.
func (m *Monitor) Postpone() { m.due = max(m.due, m.ended.Add(Pause/2)) }

// take records one path's results with live witnesses, and reports whether the path failed but does
// not yet count as broken.
func (f *finding) take(path Path, living []Trial) bool {
	failed := slices.DeleteFunc(slices.Clone(living), func(t Trial) bool { return !t.Outcomes[path].Fails() })
	switch {
	case slices.ContainsFunc(living, func(t Trial) bool { return t.Outcomes[path] == Works }):
		*f = finding{}
	case len(failed) > 0:
		f.strikes = min(f.strikes+1, strikes)
		f.trials = failed
		return !f.isBroken()
	case !slices.ContainsFunc(living, func(t Trial) bool { return t.HasAnswered && !t.isComplete() }):
		*f = finding{} // No witness is left that could show the fault.
	}
	return false
}

// retain keeps the best witnesses of a round: those that are alive first.
func (m *Monitor) retain(now swim.Instant, trials []Trial) {
	before := m.retained
	m.retained = nil
	for _, isAlive := range []bool{true, false} {
		for _, t := range trials {
			if t.isAlive() != isAlive || len(m.retained) == Witnesses {
				continue
			}
			s := retainedWitness{Witness: t.Witness, isSilent: !t.HasAnswered}
			s.HasFailed = slices.ContainsFunc(t.Outcomes[:], Outcome.Fails)
			if isAlive {
				s.LastSeen = now
			}
			if i := slices.IndexFunc(before, func(o retainedWitness) bool { return o.ID == t.ID }); i >= 0 && s.isSilent {
				s.heard = before[i].heard
			}
			m.retained = append(m.retained, s)
		}
	}
}

func (m *Monitor) isBroken() bool {
	return slices.ContainsFunc(m.paths[:], func(f finding) bool { return f.isBroken() })
}

// HasDecided reports whether a check has ended since the start, or has had the time to find a
// fault.
func (m *Monitor) HasDecided() bool { return m.rounds == strikes }

// IsUnreachable reports whether living members have shown that they cannot reach us by any path.
func (m *Monitor) IsUnreachable() bool { return m.isDeaf() || m.isMute() }

// isDeaf reports whether nothing but answers arrives at our advertised address.
func (m *Monitor) isDeaf() bool { return m.paths[DatagramsIn].isBroken() && m.paths[DialIn].isBroken() }

// isMute reports whether we receive packets from members that receive none from us. This counts
// only once they have declared us down, because until then the fault could be on their side.
func (m *Monitor) isMute() bool { return m.isDown && m.paths[Echo].isBroken() }
