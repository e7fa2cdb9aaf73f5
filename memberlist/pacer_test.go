package memberlist

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// takePings returns the pings for a member that the rig has sent since the last call.
func (r *rig) takePings(to string) (pings []mlwire.Message) {
	for _, m := range r.sent {
		if m.Kind == mlwire.Ping && m.Name == to {
			pings = append(pings, m)
		}
	}
	r.sent = nil
	return pings
}

// answerLate lets the rig measure a round trip to a member.
func (r *rig) answerLate(name string, lag time.Duration) {
	var pings []mlwire.Message
	for r.sent = nil; len(pings) == 0; pings = r.takePings(name) {
		r.pass(time.Millisecond)
	}
	r.pass(lag)
	r.handleAck(&mlwire.Message{Kind: mlwire.Ack, SeqNo: pings[0].SeqNo}, 0)
	r.sent = nil
}

func TestSuspectIsNotPingedWithEachRoundOfGossip(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	r.hear("suspect from c", member("b", 1))
	r.pass(900 * time.Millisecond)
	if pings := r.takePings("b"); len(pings) == 0 || len(pings) > 2 { // a notice, and perhaps a probe
		t.Error(len(pings), "pings")
	}
}

func TestRelayRepeatsItsPingOnlyForAMemberThatAnswersQuickly(t *testing.T) {
	for lag, want := range map[time.Duration]int{time.Millisecond: 3, 300 * time.Millisecond: 1} {
		r := newRig(t)
		r.hear("alive", member("b", 1))
		r.answerLate("b", lag)
		r.hear("alive", member("c", 1))
		r.handleIndirectPing(&mlwire.Message{
			Kind: mlwire.IndirectPing, Member: *member("b", 1), SeqNo: 1, WantsNack: true,
			SourceNode: "c", SourceAddr: member("c", 1).Addr, SourcePort: 7946,
		})
		r.pass(r.config.nackAfter())
		if got := len(r.takePings("b")); got != want {
			t.Errorf("at a round trip of %v: %d pings, want %d", lag, got, want)
		}
	}
}

func TestGoodbyeForASlowMemberIsNoPing(t *testing.T) {
	for lag, isPing := range map[time.Duration]bool{time.Millisecond: true, 300 * time.Millisecond: false} {
		r := newRig(t)
		r.hear("alive", member("b", 1))
		r.answerLate("b", lag)
		r.leave()
		if !r.hasSent(mlwire.Dead, "a") || r.hasSent(mlwire.Ping, "b") != isPing {
			t.Errorf("at a round trip of %v: %+v", lag, r.sent)
		}
	}
}

func (r *rig) hasSent(kind mlwire.Kind, about string) bool {
	for _, m := range r.sent {
		if m.Kind == kind && m.Name == about {
			return true
		}
	}
	return false
}

func TestWitnessesAreOffUntilAcksAreQuickAgain(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	r.answerLate("b", 300*time.Millisecond)
	for i := range slowPeriods + 2 {
		if isOff := r.core.Config().LongestPause == swim.Off; i < slowPeriods-1 && !isOff || i > slowPeriods && isOff {
			t.Errorf("after %d quick acks they are off: %t", i, isOff)
		}
		r.answerLate("b", time.Millisecond)
	}
}

func TestPortIsTestedAgainAfterSlowAcks(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	for range 3 {
		r.answerLate("b", 300*time.Millisecond)
	}
	for range 2 * slowPeriods {
		if r.answerLate("b", time.Millisecond); r.dials > 0 && r.slowAck != 0 {
			t.Fatal("it was tested while the core ignores that")
		}
	}
	if r.dials != 1 {
		t.Error(r.dials, "tests")
	}
}
