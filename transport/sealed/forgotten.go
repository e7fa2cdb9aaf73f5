package sealed

import (
	"time"

	"github.com/selkie-go/selkie/internal/siphash"
)

const (
	// sessionLife is the silence after which a session expires. The members of a cluster probe each
	// other in turn, so even 10,000 of them hear from each other more often than that.
	sessionLife = 12 * time.Hour
	// expireEvery is the least time between two searches for expired sessions.
	expireEvery = 10 * time.Minute
)

// expire forgets the sessions that were silent for sessionLife.
func (b *Box[A]) expire(now int64) {
	if now < b.expireAt {
		return
	}
	b.expireAt = now + int64(expireEvery)
	for _, s := range b.sessions {
		if now-s.heard > int64(sessionLife) {
			b.forget(s)
		}
	}
}

// forget forgets a session. Its packets are challenged from then on, because they may be
// recordings.
func (b *Box[A]) forget(s *session[A]) {
	delete(b.sessions, s.id)
	delete(b.reported, s.id)
	b.sources.remove(s)
	if b.forgotten == nil {
		b.forgotten = newSessionFilter(b.cfg.Random)
	}
	b.forgotten.add(s.id)
}

// A sessionFilter is a Bloom filter of sessions. It never misses one that was added, so no
// recording escapes its challenge. It mistakes 1% of other sessions for added ones when it has
// 20,000, and half of them at 140,000. Such a mistake costs the sender one round trip.
type sessionFilter struct {
	key  siphash.Key // so that the members do not all make the same mistakes
	bits []uint64
}

const filterBits = 1 << 18 // 32 KiB

func newSessionFilter(random func([]byte)) *sessionFilter {
	var key [16]byte
	random(key[:])
	return &sessionFilter{key: siphash.NewKey(key), bits: make([]uint64, filterBits/64)}
}

// places returns the bits that stand for a session.
func (f *sessionFilter) places(id [8]byte) [3]uint64 {
	sum := f.key.Sum(id[:])
	return [3]uint64{sum % filterBits, sum / filterBits % filterBits, sum / filterBits / filterBits % filterBits}
}

func (f *sessionFilter) add(id [8]byte) {
	for _, i := range f.places(id) {
		f.bits[i/64] |= 1 << (i % 64)
	}
}

// mayHave reports whether a session may have been added. A nil filter is empty.
func (f *sessionFilter) mayHave(id [8]byte) bool {
	if f == nil {
		return false
	}
	for _, i := range f.places(id) {
		if f.bits[i/64]&(1<<(i%64)) == 0 {
			return false
		}
	}
	return true
}
