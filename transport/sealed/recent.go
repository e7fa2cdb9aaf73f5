package sealed

// A recent has the payloads of the latest packets, in case one of them is challenged. It is a ring of
// bytes, in which new payloads overwrite the oldest ones.
type recent[A comparable] struct {
	bytes   []byte
	end     int // where the next packet begins
	entries []sent[A]
	first   int // the oldest of entries, which is a ring too
	count   int
}

// A sent is a packet in it.
type sent[A comparable] struct {
	to      Party[A]
	at      int64
	counter uint64
	channel uint8
	start   int
	size    int
}

// end is the start of the next payload. An empty payload takes a byte, so that each one has a place.
func (s *sent[A]) end() int { return s.start + max(s.size, 1) }

const (
	recentBytes   = 8 << 10
	recentPackets = 32
)

// add adds a packet, unless its payload is larger than the ring.
func (r *recent[A]) add(now int64, to Party[A], channel uint8, counter uint64, payload []byte) {
	if len(payload) > recentBytes {
		return
	}
	if r.bytes == nil {
		r.bytes, r.entries = make([]byte, recentBytes), make([]sent[A], recentPackets)
	}
	s := sent[A]{to, now, counter, channel, r.end, len(payload)}
	if s.end() > recentBytes {
		r.forget(s.start, recentBytes)
		s.start = 0
	}
	r.forget(s.start, s.end())
	if r.count == recentPackets {
		r.drop()
	}
	copy(r.bytes[s.start:], payload)
	r.entries[(r.first+r.count)%recentPackets] = s
	r.count++
	r.end = s.end()
}

// forget drops the packets in a part of the ring. They are the oldest.
func (r *recent[A]) forget(start, end int) {
	for r.count > 0 {
		e := &r.entries[r.first]
		if e.end() <= start || e.start >= end {
			return
		}
		r.drop()
	}
}

func (r *recent[A]) drop() {
	r.first = (r.first + 1) % recentPackets
	r.count--
}

// take returns a packet, once. Its bytes are valid until the next add. It returns no old packet, because
// the receiver may have accepted that, forgotten our session, and challenged a recording.
func (r *recent[A]) take(now int64, counter uint64) (s sent[A], payload []byte, ok bool) {
	for i := range r.count {
		e := &r.entries[(r.first+i)%recentPackets]
		if e.counter == counter && e.channel != taken && now-e.at <= int64(sweepSilence) {
			s, payload = *e, r.bytes[e.start:e.start+e.size]
			e.channel = taken
			return s, payload, true
		}
	}
	return s, nil, false
}

// taken marks a packet that was taken. It is no valid channel.
const taken = 0xff
