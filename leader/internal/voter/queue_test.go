package voter

import (
	"math"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func waiting(holder string, waited time.Duration) wire.Request {
	return wire.Request{Op: wire.OpAcquire, Lease: "job", Holder: holder, Watch: true, Waited: waited}
}

func TestAWaiterThatWasPassedOverHasItsPlaceAgainWhenItAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		q.add(waiting("early", 0))
		q.add(waiting("late", math.MinInt64))
		q.call("job")
		q.add(waiting("late", 0))
		assert.Equal(t, "the first", q.first("job").holder, "early")
		time.Sleep(answerTime)
		assert.Equal(t, "the first after the time for an answer", q.first("job").holder, "late")
		q.add(waiting("early", 0))
		assert.Equal(t, "the first after a late answer", q.first("job").holder, "early")
	})
}

func TestTheQueueIsBoundedAndForgetsSilentWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		for i := range wire.MaxWatchers + 1 {
			q.add(waiting(strconv.Itoa(i), time.Second))
		}
		assert.Equal(t, "the waiters", len(q.byLease["job"]), wire.MaxWatchers)
		assert.Equal(t, "those ahead of a longer wait that has found no room", q.ahead(waiting("other", time.Minute)), nil)
		time.Sleep(wire.WaitGap + time.Second)
		q.prune()
		assert.Equal(t, "what is left", len(q.byLease)+len(q.byClaim), 0)
	})
}
