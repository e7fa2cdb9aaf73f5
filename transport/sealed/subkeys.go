package sealed

// keptSubkeys is how many keys of sessions are cached, about 1 kB each. Deriving one takes some
// microseconds.
const keptSubkeys = 32

// subkeys caches the keys of the latest sessions.
type subkeys struct {
	slots [keptSubkeys]struct {
		id      KeyID
		session [8]byte
		key     *subkey
		used    uint64
	}
	clock uint64
}

// get returns the key of a session if it is in the slot where it was put.
func (s *subkeys) get(slot int, id KeyID, session [8]byte) *subkey {
	if slot < 0 || slot >= keptSubkeys {
		return nil
	}
	e := &s.slots[slot]
	if e.session != session || e.id != id {
		return nil
	}
	s.clock++
	e.used = s.clock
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
	e.id, e.session, e.key, e.used = id, session, key, s.clock
	return oldest
}
