package sealed

import (
	"encoding/binary"
	"time"

	"github.com/selkie-go/selkie/internal/siphash"
)

// cookieLife is the shortest time that a cookie is valid. The longest is twice that.
const cookieLife = 30 * time.Second

// cookies makes and checks cookies without storing them. A cookie is a hash of a session and its
// source. The secret of the hash changes every cookieLife.
type cookies struct {
	random      func([]byte)
	now, before *siphash.Key // pointers, see [secrets]
	since       int64
}

func newCookies(now int64, random func([]byte)) *cookies {
	c := &cookies{random: random, since: now}
	c.now, c.before = c.draw(), c.draw()
	return c
}

func (c *cookies) draw() *siphash.Key {
	var b [16]byte
	c.random(b[:])
	return new(siphash.NewKey(b))
}

// turn replaces secrets that are too old.
func (c *cookies) turn(now int64) {
	switch age := now - c.since; {
	case age > 2*int64(cookieLife): // both
		c.before, c.now, c.since = c.draw(), c.draw(), now
	case age > int64(cookieLife):
		c.before, c.now, c.since = c.now, c.draw(), c.since+int64(cookieLife)
	}
}

// of returns the cookie of a session at a source.
func (c *cookies) of(now int64, from []byte, session [8]byte) uint64 {
	c.turn(now)
	return c.now.Sum(session[:], from)
}

// valid reports whether a cookie is that of a session at a source.
func (c *cookies) valid(now int64, cookie, from []byte, session [8]byte) bool {
	c.turn(now)
	got := binary.BigEndian.Uint64(cookie)
	return got == c.now.Sum(session[:], from) || got == c.before.Sum(session[:], from)
}

// challenge returns the challenge to a packet:
//
//	0x31 | 0 | cluster | key id | session | counter | cookie | SipHash-2-4 of all that
//
// The key of the hash is derived like that of introductions, with the info "selkie 1 challenge".
func (b *Box[A]) challenge(now int64, key *held, packet, from []byte) []byte {
	b.stats.Challenges++
	return question(key, 0, packet, b.cookies.of(now, from, [8]byte(packet[offSession:])))
}

// question returns a challenge with a value in the place of the cookie.
func question(key *held, flags byte, packet []byte, value uint64) []byte {
	c := make([]byte, 0, ChallengeSize)
	c = append(c, versionChallenge, flags)
	c = append(c, packet[offCluster:offIntro]...)
	c = binary.BigEndian.AppendUint64(c, value)
	c = binary.BigEndian.AppendUint64(c, key.challenge.Sum(c))
	return c
}

// answer repeats the challenged packet with the cookie. It goes to the receiver of the packet, not to
// the source of the challenge.
func (b *Box[A]) answer(now int64, key *held, c []byte) (o Opened[A], fault Fault) {
	if len(c) != ChallengeSize || c[offFlags]&^flagHijack != 0 {
		return o, FaultForged
	}
	signed := c[:ChallengeSize-8]
	if binary.BigEndian.Uint64(c[len(signed):]) != key.challenge.Sum(signed) {
		return o, FaultForged
	}
	if [8]byte(c[offSession:]) != b.session {
		return o, FaultChallenge
	}
	if c[offFlags] == flagHijack {
		return b.handleHighest(now, c)
	}
	s, payload, ok := b.recent.take(now, binary.BigEndian.Uint64(c[offCounter:]))
	if !ok {
		return o, FaultChallenge
	}
	b.stats.Resent++
	return Opened[A]{Reply: b.seal(nil, s.to, s.channel, c[offIntro:offIntro+cookieSize], payload), Resend: true, To: s.to}, accepted
}
