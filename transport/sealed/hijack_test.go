package sealed

import "testing"

// An attacker with the key seals a packet in the session of alice, with a very high counter. Bob
// accepts packets of alice again a second later.
func TestNobodyIsSilencedByACounter(t *testing.T) {
	for _, ahead := range []uint64{2000, 1 << 31, 1<<63 - 1} {
		a, b := pair(t)
		meet(t, start, a, b)
		liar := *a.Box
		if liar.counter += ahead; ahead == 1<<63-1 {
			liar.counter = ahead
		}
		liar.first = liar.counter // or it would begin another session
		b.wantHeard(t, start, liar.Seal(nil, start, b.self, 0, a.says(b.self, "lie")), carol, "lie")
		b.wantRefused(t, start+hijackSilence-1, a.say(start, b.self, "lost"), alice, FaultReplay)
		now := start + hijackSilence
		o, err := b.hear(now, a.say(now, b.self, "kept"), alice)
		if err != FaultReplay || len(o.Reply) != ChallengeSize {
			t.Fatalf("%d ahead: %v, reply %x", ahead, err, o.Reply)
		}
		b.wantHeard(t, now, a.wantAnswer(t, now, o.Reply, bob), alice, "kept")
		b.wantHeard(t, now, a.say(now, b.self, "next"), alice, "next")
		a.wantRefused(t, now, o.Reply, bob, FaultChallenge) // the same again
	}
}

// An attacker that replays packets of alice gets one answer per second, and cannot make alice begin
// another session.
func TestReplaysEndNoSession(t *testing.T) {
	a, b := pair(t)
	meet(t, start, a, b)
	packet := a.say(start, b.self, "once")
	b.wantHeard(t, start, packet, alice, "once")
	answers := 0
	for i := range int64(100) {
		now := start + i*hijackSilence/10
		o, err := b.hear(now, packet, carol)
		if err != FaultReplay {
			t.Fatal(err)
		}
		if o.Reply != nil {
			answers++
			a.wantRefused(t, now, o.Reply, bob, FaultChallenge)
		}
	}
	if answers != 9 {
		t.Errorf("%d answers in 10 seconds", answers)
	}
}

// An attacker with the key can make alice begin another session at most once per second.
func TestSessionsLastASecond(t *testing.T) {
	a, _ := pair(t)
	ask := func(now int64) error {
		_, err := a.hear(now, question(a.keys[0], flagHijack, a.Seal(nil, now, a.self, 0, nil), 1<<62), bob)
		return err
	}
	for _, step := range []struct {
		after int64
		want  error
	}{{hijackSilence - 1, FaultChallenge}, {hijackSilence, nil}, {hijackSilence + 1, FaultChallenge}} {
		if err := ask(start + step.after); err != step.want {
			t.Errorf("after %d: %v, want %v", step.after, err, step.want)
		}
	}
}

func TestForgedReplayGetsNoReport(t *testing.T) {
	a, b := pair(t)
	meet(t, start, a, b)
	packet := a.say(start, b.self, "once")
	b.wantHeard(t, start, packet, alice, "once")
	b.wantRefused(t, start+hijackSilence, flipped(packet, 8*offIntro), carol, FaultReplay)
}

func TestReportOfOurNextCounterEndsTheSession(t *testing.T) {
	a, b := pair(t)
	packet := a.say(start, b.self, "refused")
	a.wantAnswer(t, start+hijackSilence, question(a.keys[0], flagHijack, packet, a.counter), bob)
}
