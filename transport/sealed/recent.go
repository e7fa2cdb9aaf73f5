package sealed

// A recent has the payloads of the latest packets, in case one of them is challenged. New payloads displace the
// oldest ones. Its memory follows their size, because those of an idle member are small.
type recent[A comparable] struct {
	bytes   []byte // ends with the payloads of the entries
	used    int    // the size of these payloads
	entries []sent[A]
	first   int // the oldest of entries, which is a ring too
	count   int
}

// A sent is a packet in it.
type sent[A comparable] struct {
	to          Party[A]
	at          int64
	counter     uint64
	channel     uint8
	start, size uint16
}

const (
	recentBytes   = 8 << 10
	recentPackets = 32
	// smallRecent is the size up to which the memory does not shrink.
	smallRecent = 4 << 10
)

// add adds a packet, unless its payload is larger than recentBytes.
func (r *recent[A]) add(now int64, to Party[A], channel uint8, counter uint64, payload []byte) {
	if len(payload) > recentBytes {
		return
	}
	if r.entries == nil {
		r.entries = make([]sent[A], recentPackets)
	}
	for r.count == recentPackets || r.used+len(payload) > recentBytes {
		r.drop()
	}
	r.makeRoom(len(payload))
	r.entries[(r.first+r.count)%recentPackets] = sent[A]{to, now, counter, channel, uint16(len(r.bytes)), uint16(len(payload))}
	r.bytes = append(r.bytes, payload...)
	r.count++
	r.used += len(payload)
}

// makeRoom moves the payloads to the front if there is no room behind them, or into memory of a better size.
func (r *recent[A]) makeRoom(size int) {
	memory, dropped := r.bytes[:0], len(r.bytes)-r.used
	switch needed := r.used + size; {
	case cap(memory) < needed+needed/4 || cap(memory) > max(4*needed, smallRecent):
		memory = make([]byte, 0, needed+needed/2)
	case len(r.bytes)+size <= cap(memory):
		return
	}
	r.bytes = append(memory, r.bytes[dropped:]...)
	for i := range r.count {
		r.entries[(r.first+i)%recentPackets].start -= uint16(dropped)
	}
}

func (r *recent[A]) drop() {
	r.used -= int(r.entries[r.first].size)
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
