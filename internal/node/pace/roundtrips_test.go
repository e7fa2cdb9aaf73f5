package pace

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

const (
	ms        = time.Millisecond
	roundTrip = 500 * ms
)

func member(i int) swim.ID {
	id, _ := swim.NewID(netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), uint16(1+i)), 1)
	return id
}

func noteOften(r *RoundTrips, i int, took time.Duration) {
	for range 100 {
		r.Note(member(i), took, 1)
	}
}

func TestRepeatsFollowTheRoundTripOfEachMemberWithinBounds(t *testing.T) {
	r := NewRoundTrips(roundTrip)
	assert.Equal(t, "without any sample", r.RetryAfter(member(0)), roundTrip/8)
	noteOften(r, 0, ms)
	noteOften(r, 1, time.Minute)
	noteOften(r, 2, 300*ms)
	for i, want := range []time.Duration{roundTrip / 8, 8 * roundTrip, 375 * ms} {
		assert.Equal(t, member(i).String(), r.RetryAfter(member(i)), want)
	}
	if got := r.RetryAfter(member(3)); got < 375*ms || got > 450*ms {
		t.Errorf("a member without a sample gets %v, want about as much as the latest ones", got)
	}
}

func TestJitterRarelyCausesARepeat(t *testing.T) {
	r, random, repeats := NewRoundTrips(roundTrip), rand.New(rand.NewPCG(1, 2)), 0
	for range 1000 {
		took := 100*ms + time.Duration(random.Int64N(int64(200*ms)))
		if took > r.RetryAfter(member(0)) {
			repeats++
		}
		r.Note(member(0), took, 1)
	}
	assert.AtMost(t, "repeats of 1,000", repeats, 10)
}

func TestAnswerToARepeatDelaysTheNextOneUntilThereIsASample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRoundTrips(roundTrip)
		noteOften(r, 0, ms)
		for _, want := range []time.Duration{250 * ms, 375 * ms, 375 * ms} {
			r.Note(member(0), 300*ms, 2)
			assert.Equal(t, "after a repeat", r.RetryAfter(member(0)), want)
		}
		r.NoteBound(member(0), 80*ms, 1)
		assert.Equal(t, "after a quicker request", r.RetryAfter(member(0)), 100*ms)
		r.Note(member(0), ms, 1)
		r.NoteBound(member(0), 60*ms, 1)
		assert.Equal(t, "after a sample and a slow handler", r.RetryAfter(member(0)), roundTrip/8)
	})
}

func TestPauseOfAMemberIsForgottenWithItsNextAnswer(t *testing.T) {
	r := NewRoundTrips(roundTrip)
	noteOften(r, 0, ms)
	before := r.RetryAfter(member(0))
	r.Note(member(0), 20*time.Second, 1)
	r.Note(member(0), ms, 1)
	assert.Equal(t, "time until a repeat", r.RetryAfter(member(0)), before)
}

func TestPathThatStaysLongerBecomesTheNewBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRoundTrips(roundTrip)
		r.Note(member(0), ms, 1)
		for _, want := range []time.Duration{ms, ms, 300 * ms} {
			r.Note(member(0), 300*ms, 1)
			assert.Equal(t, "base", r.Base(member(0)), want)
			time.Sleep(epochLength)
		}
	})
}

func TestEstimatesOfFormerMembersAreForgotten(t *testing.T) {
	r := NewRoundTrips(roundTrip)
	for i := range 100 {
		r.Note(member(i), ms, 1)
		r.Prune(1, func(at swim.Addr) bool { return at == member(0).Addr() })
	}
	assert.AtMost(t, "estimates", len(r.members), 2)
	assert.Equal(t, "the active member", r.Base(member(0)), ms)
}

func TestRepeatedQuestionSaysNothingIfThereWasASampleMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRoundTrips(roundTrip)
		time.Sleep(time.Second)
		noteOften(r, 0, 100*ms)
		before := r.RetryAfter(member(0))
		r.Note(member(0), 900*ms, 3)
		assert.Equal(t, "time until a repeat", r.RetryAfter(member(0)), before)
	})
}

func TestIdleEstimatesOfNearbyMembersShrinkAndGiveTheSameAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRoundTrips(roundTrip)
		noteOften(r, 0, 300*ms)
		for i := 1; i < 200; i++ {
			r.Note(member(i), ms, 1)
			time.Sleep(time.Second)
		}
		assert.AtMost(t, "full estimates", len(r.members), fewEstimates+2)
		noteOften(r, 200, time.Second)
		assert.Equal(t, "a distant member", r.RetryAfter(member(0)), 375*ms)
		assert.Equal(t, "a nearby member", r.RetryAfter(member(1)), roundTrip/8)
		r.Note(member(1), time.Second, 1)
		assert.Equal(t, "its base during congestion", r.Base(member(1)), ms)
		r.Prune(1, func(swim.Addr) bool { return false })
		assert.Equal(t, "estimates of former members", len(r.members)+len(r.resting), 0)
	})
}

// In a large cluster, minutes can pass until a member has a new sample, and every answer would
// count as late meanwhile.
func TestLongerRouteOfOursAlsoCountsForMembersWithoutANewSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRoundTrips(roundTrip)
		noteOften(r, 0, 40*ms)
		for range 2 * epochLength / time.Second {
			time.Sleep(time.Second)
			r.Note(member(1), 300*ms, 1)
		}
		assert.Equal(t, "the base", r.Base(member(0)), 300*ms)
		assert.Equal(t, "the time until a repeat", r.RetryAfter(member(0)), 375*ms)

		r.Note(member(2), 40*ms, 1)
		assert.Equal(t, "the base once any member has been quick", r.Base(member(0)), 40*ms)
	})
}
