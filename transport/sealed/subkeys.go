package sealed

import "time"

// keptSubkeys is how many keys of sessions are cached, about 1 kB each. Deriving one takes some
// microseconds.
const keptSubkeys = 32

// Among more than manySessions, a key is seldom used again before others displace it. Then it is kept for
// idleSubkey only, which is longer than the time between two probes of a neighbour. The key of a session that
// was silent for longer than that is kept for briefSubkey, unless it is used again.
const (
	manySessions = 2 * keptSubkeys
	idleSubkey   = 2500 * time.Millisecond
	briefSubkey  = idleSubkey / 8
)

// subkeys caches the keys of the latest sessions.
type subkeys struct {
	slots [keptSubkeys]struct {
		id      KeyID
		session [8]byte
		key     *subkey
		used    uint64 // by clock
		usedAt  int64
	}
	clock   uint64 // counts the uses
	now     int64
	sweepAt int64
}

// setTime is called before get and put. It drops idle keys if there are many sessions.
func (s *subkeys) setTime(now int64, sessions int) {
	if s.now = now; sessions <= manySessions || now < s.sweepAt {
		return
	}
	s.sweepAt = now + int64(briefSubkey)
	for i := range s.slots {
		if e := &s.slots[i]; now-e.usedAt > int64(idleSubkey) {
			e.key = nil
		}
	}
}

// get returns the key of a session if it is in the slot where it was put.
func (s *subkeys) get(slot int, id KeyID, session [8]byte) *subkey {
	if slot < 0 || slot >= keptSubkeys {
		return nil
	}
	e := &s.slots[slot]
	if e.key == nil || e.session != session || e.id != id {
		return nil
	}
	s.clock++
	e.used, e.usedAt = s.clock, s.now
	return e.key
}

// put caches the key of a session instead of the one that was not used for longest, and returns the
// slot.
func (s *subkeys) put(id KeyID, session [8]byte, key *subkey) int {
	oldest := 0
	for i := range s.slots {
		if s.slots[i].used < s.slots[oldest].used {
			oldest = i
		}
	}
	s.clock++
	e := &s.slots[oldest]
	e.id, e.session, e.key, e.used, e.usedAt = id, session, key, s.clock, s.now
	return oldest
}

// keepBriefly makes the key in a slot count as idle after briefSubkey.
func (s *subkeys) keepBriefly(slot int) { s.slots[slot].usedAt = s.now - int64(idleSubkey-briefSubkey) }
