package sealed

import "bytes"

// A recent has the payloads of the latest packets, in case one of them is challenged. New payloads displace the
// oldest ones. Its memory follows their size, because those of an idle member are small.
type recent[A comparable] struct {
	bytes   []byte // ends with the payloads of the entries, without their padding
	used    int    // the size of these payloads with their padding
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
	padding     uint16 // how many zeros follow the stored bytes
}

const (
	recentBytes   = 8 << 10
	recentPackets = 32
	// smallRecent is the size up to which the memory does not shrink.
	smallRecent = 2 << 10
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
	stored := trimPadding(payload)
	r.makeRoom(len(stored))
	r.entries[(r.first+r.count)%recentPackets] = sent[A]{
		to, now, counter, channel, uint16(len(r.bytes)), uint16(len(stored)), uint16(len(payload) - len(stored)),
	}
	r.bytes = append(r.bytes, stored...)
	r.count++
	r.used += len(payload)
}

// trimPadding removes most of the zeros at the end of a payload. One padded probe is as large as all other packets of an
// idle member together.
func trimPadding(payload []byte) []byte {
	for size := len(zeros); size >= 64; size /= 4 {
		for bytes.HasSuffix(payload, zeros[:size]) {
			payload = payload[:len(payload)-size]
		}
	}
	return payload
}

var zeros [1024]byte

// makeRoom moves the payloads to the front if there is no room behind them, or into memory of a better size.
func (r *recent[A]) makeRoom(size int) {
	memory, dropped := r.bytes[:0], len(r.bytes)
	if r.count > 0 {
		dropped = int(r.entries[r.first].start)
	}
	switch needed := len(r.bytes) - dropped + size; {
	case cap(memory) < needed+needed/4 || cap(memory) > max(3*needed, smallRecent):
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
	r.used -= int(r.entries[r.first].size + r.entries[r.first].padding)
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
			if e.padding > 0 {
				payload = append(bytes.Clone(payload), make([]byte, e.padding)...)
			}
			e.channel = taken
			return s, payload, true
		}
	}
	return s, nil, false
}

// taken marks a packet that was taken. It is no valid channel.
const taken = 0xff
