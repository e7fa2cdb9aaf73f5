package absence

import (
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
)

var answeredAt = time.Unix(1_800_000_000, 0)

func someFailure(t testing.TB) failure {
	t.Helper()
	id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(1)), 7)
	assert.Must(t, err)
	accusers := []swim.ID{id}
	return failure{
		record: swim.Update[swim.ID]{
			Member: swim.Member[swim.ID]{ID: id, State: swim.Down, Incarnation: 3, Metadata: 2}, By: accusers, Remaining: 5000,
		},
		account: departure.Account{
			ID: id, State: swim.Down, Since: answeredAt.Add(-time.Minute), BeganEarlier: true,
			Evidence: &departure.Evidence{Proof: swim.ProofRefused, Accusers: accusers, Confirmed: 2, Gossiped: true},
		},
		tags: []byte("tags"),
	}
}

func TestFailureIsReadOnlyAsAWhole(t *testing.T) {
	want := someFailure(t)
	whole := want.append(nil, answeredAt)
	got, err := readFailures(whole, answeredAt)
	assert.Must(t, err)
	assert.Equal(t, "the failures", got, []failure{want})
	for size := 1; size < len(whole); size++ {
		_, err := readFailures(whole[:size], answeredAt)
		assert.WantError(t, "a part", err, errMalformed)
	}
}

func FuzzFailures(f *testing.F) {
	f.Add(someFailure(f).append(nil, answeredAt))
	f.Fuzz(func(t *testing.T, b []byte) {
		all, _ := readFailures(b, answeredAt)
		for _, one := range all {
			again, err := readFailures(one.append(nil, answeredAt), answeredAt)
			assert.Must(t, err)
			assert.Equal(t, "the failure", again, []failure{one})
		}
	})
}

func TestNodeThatNobodyTellsOfFailuresSaysSo(t *testing.T) {
	withRig(t, "ab", func(r *rig) {
		r.cfg.HasMaps = func() bool { return true }
		r.started = idOf(r.t, 'z', time.Now())
		for range 10 {
			r.CatchUp()
			r.run(time.Second)
		}
		assert.Equal(r.t, "it lacks the failures", r.LacksFailures(), true)
		assert.Equal(r.t, "it asks ever more rarely", len(r.asked) > 1 && len(r.asked) < 6, true)

		r.restart("ab")
		r.run(time.Minute)
		r.CatchUp()
		assert.Equal(r.t, "it lacks them although no member is older", r.LacksFailures(), false)
	})
}
