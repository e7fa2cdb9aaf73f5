package faults

import (
	"slices"
	"time"
)

// A write is an accepted Set or Delete.
type write struct {
	number int
	by     *process
	size   int // 0 for a Delete
	at     time.Time
	// Its timestamp lies between its writer's clock and the fastest clock so far.
	// An early write may also get the time of a clock that is set later (rule C1 of replication).
	earliest, latest time.Time
	isEarly          bool
	read             []int // the writes in the value that it replaced
	settled          int   // its writer had seen the writes below this number

	isSaved      bool // on its writer's disk
	isHandedOver bool // at some other member
	isSettled    bool // all members have had it
}

func (w *write) isDelete() bool { return w.size == 0 }

// isOwed reports whether the write must take effect. Others may have been lost in a crash.
func (w *write) isOwed() bool {
	return !w.by.hasStopped || w.isSaved || w.isHandedOver || w.isSettled
}

// beats reports whether w is certain to supersede another write of its key.
func (w *write) beats(other *write) bool {
	hasSeen := w.by == other.by && w.number > other.number || other.number < w.settled || slices.Contains(w.read, other.number)
	return hasSeen || w.earliest.Sub(other.latest) > time.Millisecond
}

// A mapModel knows which values the maps may have once all members agree.
type mapModel struct {
	writes []*write // by their numbers
	byKey  map[key][]*write
	ahead  time.Duration // the most that any clock has been
}

func newMapModel() *mapModel { return &mapModel{byKey: map[key][]*write{}} }

func (m *mapModel) seeClock(now time.Time) {
	m.ahead = max(m.ahead, time.Until(now))
	for _, w := range m.writes {
		if w.isEarly && !w.by.hasStopped && w.number >= w.by.settled {
			w.latest = w.at.Add(m.ahead)
		}
	}
}

func (m *mapModel) accept(p *process, k key, size int, before []byte) {
	w := &write{
		number: len(m.writes), by: p, size: size, at: time.Now(),
		earliest: p.host.now(), latest: time.Now().Add(m.ahead), read: numbersOf(before), settled: p.settled,
		isEarly: p.KnowsCluster() != nil || time.Since(p.started) < time.Minute,
	}
	m.writes, m.byKey[k] = append(m.writes, w), append(m.byKey[k], w)
}

func (m *mapModel) save(p *process, until time.Time) {
	for _, w := range m.writes {
		w.isSaved = w.isSaved || w.by == p && p.host.dir != "" && !w.at.After(until)
	}
}

func (m *mapModel) loseDisk(h *host) {
	for _, w := range m.writes {
		w.isSaved = w.isSaved && w.by.host != h
	}
}

func (m *mapModel) handOver(p *process) {
	for _, w := range m.writes {
		w.isHandedOver = w.isHandedOver || w.by == p
	}
}

// stop notes that p has ended. It may have been the one member to which others had handed their
// writes.
func (m *mapModel) stop(p *process, hasPassedOn bool) {
	for _, w := range m.writes {
		w.isHandedOver = w.isHandedOver && (w.by == p || hasPassedOn)
	}
}

func (m *mapModel) check(c content) *violation {
	for k, value := range c {
		for _, e := range elements(value) {
			number := numberOf(e)
			if number < 0 || number >= len(m.writes) || m.writes[number].size != len(e) {
				return violated(k.String(), "has %.20q, which nobody accepted", e)
			}
			if !slices.Contains(m.byKey[k], m.writes[number]) {
				return violated(k.String(), "write %d is back", number)
			}
		}
	}
	for k, writes := range m.byKey {
		check := checkLatest
		if k.mapName == mergedMap {
			check = checkMerged
		}
		if lost := check(writes, numbersOf(c[k])); lost != nil {
			return violated(k.String(), "write %d of %v is lost: the value has the writes %v", lost.number, lost.by, numbersOf(c[k]))
		}
	}
	return nil
}

// checkLatest returns an owed write that rules out the present value, or nil.
func checkLatest(writes []*write, present []int) (lost *write) {
	lost = find(writes, (*write).isOwed)
	for _, w := range writes {
		if slices.Contains(present, w.number) || len(present) == 0 && w.isDelete() {
			if lost = find(writes, func(o *write) bool { return o.isOwed() && o.beats(w) }); lost == nil {
				break
			}
		}
	}
	return lost
}

// checkMerged is checkLatest for a set. An element may be missing only if a Delete can have won
// against it, and the set must be missing if a Delete beats all elements.
func checkMerged(writes []*write, present []int) (lost *write) {
	return find(writes, func(w *write) bool {
		hasEffect := slices.Contains(present, w.number) || w.isDelete() && len(present) == 0
		isRival := func(o *write) bool { return o.isDelete() != w.isDelete() && !w.beats(o) }
		return w.isOwed() && !hasEffect && !slices.ContainsFunc(writes, isRival)
	})
}

func find(writes []*write, matches func(*write) bool) *write {
	if i := slices.IndexFunc(writes, matches); i >= 0 {
		return writes[i]
	}
	return nil
}

// settle notes what all members agree on. It has to stay, and other values must never return.
func (m *mapModel) settle(c content) {
	for k, writes := range m.byKey {
		present := numbersOf(c[k])
		for _, w := range writes {
			w.isSettled = slices.Contains(present, w.number)
		}
		m.byKey[k] = slices.DeleteFunc(writes, func(w *write) bool {
			mayStillWin := w.isDelete() && (len(present) == 0 || k.mapName == mergedMap)
			return !w.isSettled && !mayStillWin
		})
	}
}
