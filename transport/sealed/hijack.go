package sealed

import (
	"encoding/binary"
	"time"
)

// An attacker with the key can hijack the session of another process, and use counters that are far
// ahead. Receivers then take the packets of the process for replays. So a receiver that gets nothing
// but replays reports the highest counter of the session. A process that has not reached this counter
// begins a new session.

const (
	// flagHijack marks a challenge with the highest counter of the session in the place of the cookie.
	flagHijack = 0x01
	// hijackSilence is how long only replays must come before the report, and the time between two
	// reports. A younger session is not replaced.
	hijackSilence = int64(time.Second)
)

// isSilent reports whether only replays came for hijackSilence.
func (b *Box[A]) isSilent(now int64, s *session[A]) bool {
	return now-max(s.heard, b.reported[s.id]) >= hijackSilence
}

// reportHighest returns the report to the sender of a session.
func (b *Box[A]) reportHighest(now int64, key *held, s *session[A], packet []byte) []byte {
	if b.reported == nil {
		b.reported = make(map[[8]byte]int64)
	}
	b.reported[s.id] = now
	return question(key, flagHijack, packet, s.window.next-1)
}

// handleHighest begins a new session if ours was hijacked, and repeats the refused packet.
func (b *Box[A]) handleHighest(now int64, challenge []byte) (o Opened[A], fault Fault) {
	refused, highest := binary.BigEndian.Uint64(challenge[offCounter:]), binary.BigEndian.Uint64(challenge[offIntro:])
	if highest < b.counter || now-b.born < hijackSilence {
		return o, FaultChallenge // one of our packets was replayed
	}
	s, payload, ok := b.recent.take(now, refused)
	b.rekey(now) // does not overwrite the payload
	if ok {
		b.stats.Resent++
		o = Opened[A]{Reply: b.Seal(nil, now, s.to, s.channel, payload), Resend: true, To: s.to}
	}
	return o, accepted
}
