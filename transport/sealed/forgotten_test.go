package sealed

import (
	"encoding/binary"
	"testing"
)

// afterExpiry lets a peer hear from somebody else once its present sessions have expired, and
// returns that time.
func afterExpiry(t *testing.T, now int64, p *peer) int64 {
	t.Helper()
	now += int64(sessionLife) + second
	meet(t, now, newPeer(t, carol, 1), p)
	return now
}

func TestSilentSessionsExpire(t *testing.T) {
	a, b := pair(t)
	b.knows[alice] = true
	now := start
	for generation := range uint64(100) { // one restart an hour
		now += 3600 * second
		b.wantHeard(t, now, a.say(now, b.self, "still here"), alice, "still here")
		restarted := newPeer(t, carol, generation+1)
		b.wantHeard(t, now, restarted.say(now, b.self, "no challenge"), carol, "no challenge")
	}
	if got := b.Stats().Sessions; got != 14 {
		t.Errorf("%d sessions, want that of alice and the 13 that began in the last 12 hours", got)
	}
}

func TestRecordingsOfAnExpiredSessionAreRefused(t *testing.T) {
	a, b := pair(t)
	anybody := Party[byte]{Addr: bob}
	withCookie := a.wantAnswer(t, start, b.wantChallenge(t, start, a.say(start, anybody, "first"), alice, FaultUnknown), bob)
	b.wantHeard(t, start, withCookie, alice, "first")
	recorded := a.say(start, b.self, "second")
	b.wantHeard(t, start, recorded, alice, "second")
	withheld := a.say(start, b.self, "third")

	now := afterExpiry(t, start, b)
	if b.sessions[a.session] != nil {
		t.Fatal("the session is still there")
	}
	b.wantRefused(t, now, withCookie, alice, FaultChallenge)
	for _, packet := range [][]byte{recorded, withheld} {
		// The sender has sent nothing since, so it still has the payload. It must not repeat it.
		a.wantRefused(t, now, b.wantChallenge(t, now, packet, alice, FaultUnknown), bob, FaultChallenge)
	}

	challenge := b.wantChallenge(t, now, a.say(now, b.self, "back"), alice, FaultUnknown)
	b.wantHeard(t, now, a.wantAnswer(t, now, challenge, bob), alice, "back")
	for _, packet := range [][]byte{withCookie, recorded, withheld} {
		if o, err := b.hear(now, packet, alice); err == nil {
			t.Errorf("%q was accepted after the session came back", o.Payload)
		}
	}
}

func TestFilterHasAllForgottenSessionsAndFewOthers(t *testing.T) {
	const count = 20_000
	id := func(i uint64) [8]byte { return [8]byte(binary.BigEndian.AppendUint64(nil, i)) }
	f := newSessionFilter(randomness(1))
	for i := range uint64(count) {
		f.add(id(i))
	}
	mistaken := 0
	for i := range uint64(count) {
		if !f.mayHave(id(i)) {
			t.Fatalf("session %d is missing", i)
		}
		if f.mayHave(id(count + i)) {
			mistaken++
		}
	}
	if mistaken > count/100 {
		t.Errorf("%d of %d other sessions are taken for forgotten ones", mistaken, count)
	}
}
