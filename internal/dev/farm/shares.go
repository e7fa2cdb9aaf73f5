package farm

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A TimedCall makes one call, for which the server calls [Machine.Work] with the given time.
type TimedCall func(ctx context.Context, work time.Duration) error

const shortWork = 5 * time.Millisecond

// BusiestShare returns the calls of the busiest server, as a multiple of an even share.
func (f *Farm) BusiestShare() float64 {
	var most, all int32
	for _, m := range f.Servers {
		calls := m.Calls.Load()
		most = max(most, calls)
		all += calls
	}
	return float64(most) * float64(len(f.Servers)) / float64(all)
}

// MoveAllButOneAway leaves one server at a round trip of 1 ms from the caller, and moves the others
// to 30 ms. No member has a tag for its zone, so the caller is not asked to prefer any.
func (f *Farm) MoveAllButOneAway() {
	f.Network.Change(func(all *simnet.Conditions) { all.ZoneLatency = 15 * time.Millisecond })
	for _, m := range f.Servers[1:] {
		m.Gossip.Host().SetZone("far")
		m.Web.Host().SetZone("far")
	}
}

// A pattern says how calls arrive at healthy servers.
type pattern struct {
	name      string
	servers   []int
	burst     int           // This many calls begin together.
	interval  time.Duration // The bursts are this far apart.
	slow      int           // This many of the first calls outlast all others.
	polls     float64       // This part of the calls are long polls.
	work      time.Duration // The other calls take this much longer than a short one.
	hasNear   bool
	mostShare float64 // The busiest server may get this many even shares; the default is 1.3.
}

var (
	anySize = []int{2, 4, 8}
	four    = []int{4}
)

var patterns = []pattern{
	{name: "beside slow calls", servers: anySize, burst: 1, interval: 10 * time.Millisecond, slow: 3},
	{name: "a tenth are long polls", servers: anySize, burst: 1, interval: 10 * time.Millisecond, polls: 0.1},
	// These shares vary widely, up to about 1.8. Two servers could never exceed a safe bound.
	{name: "half are long polls", servers: []int{4, 8}, burst: 1, interval: 10 * time.Millisecond, polls: 0.5, mostShare: 3},
	{name: "one near server", servers: anySize, burst: 1, interval: 10 * time.Millisecond, hasNear: true},
	{name: "all calls take 500 ms", servers: four, burst: 1, interval: 10 * time.Millisecond, work: 500 * time.Millisecond},
	{name: "2 calls a second", servers: four, burst: 1, interval: 500 * time.Millisecond},
	{name: "2 calls a second, one near server", servers: four, burst: 1, interval: 500 * time.Millisecond, hasNear: true},
	{name: "5000 calls a second", servers: four, burst: 1, interval: 200 * time.Microsecond},
	{name: "5000 calls a second, one near server", servers: four, burst: 1, interval: 200 * time.Microsecond, hasNear: true},
	{name: "bursts of 100", servers: four, burst: 100, interval: time.Second},
	{name: "bursts of 100, one near server", servers: four, burst: 100, interval: time.Second, hasNear: true},
}

// MeasureShares logs the share of the busiest healthy server for each pattern of calls, and fails
// the test if it is above the pattern's bound. connect starts the servers and the client.
func MeasureShares(t *testing.T, connect func(*testing.T, *Farm) TimedCall) {
	t.Helper()
	for _, p := range patterns {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			for _, servers := range p.servers {
				Run(t, servers, 1, func(t *testing.T, f *Farm) {
					if p.hasNear {
						f.MoveAllButOneAway()
					}
					p.play(t, connect(t, f), servers)
					t.Logf("%s: the busiest of %d servers: %.2f", p.name, servers, f.BusiestShare())
					if most := cmp.Or(p.mostShare, 1.3); f.BusiestShare() > most {
						t.Errorf("at most %v is allowed", most)
					}
				})
			}
		})
	}
}

// play makes calls without waiting for their answers. Their number keeps a random choice more than
// six standard deviations below the bound, and they last for at least a second.
func (p pattern) play(t *testing.T, call TimedCall, servers int) {
	count := max(400*servers, p.burst*int(time.Second/p.interval))
	random := rand.New(rand.NewPCG(1, 0))
	var calls sync.WaitGroup
	for i := range count {
		work := shortWork + p.work
		if i < p.slow {
			work = time.Duration(count) * p.interval
		} else if random.Float64() < p.polls {
			work = time.Second + time.Duration(random.Int64N(int64(29*time.Second)))
		}
		calls.Go(func() {
			if err := call(t.Context(), work); err != nil {
				t.Error(err)
			}
		})
		if (i+1)%p.burst == 0 {
			time.Sleep(p.interval)
		}
	}
	calls.Wait()
}

// MeasureDiversion checks that one of four servers gets few calls if it is hung or very slow, for
// several kinds of caller. connect starts the servers and the client.
func MeasureDiversion(t *testing.T, connect func(*testing.T, *Farm) TimedCall) {
	t.Helper()
	shortCalls := func(t *testing.T, f *Farm) (failed int) {
		call := connect(t, f)
		return Load(Calls, 30*time.Second, func(ctx context.Context, _ string) error { return call(ctx, shortWork) })
	}
	Run(t, 4, 1, func(t *testing.T, f *Farm) {
		f.Servers[0].Hangs.Store(true)
		assert.AtMost(t, "failed calls beside a hung server", shortCalls(t, f), 50)
		if f.BusiestShare() > 1.3*4/3 {
			t.Errorf("one of the three others got %.2f even shares", f.BusiestShare())
		}
	})
	Run(t, 4, 1, func(t *testing.T, f *Farm) {
		f.Servers[0].Delay.Store(int64(2 * time.Second))
		assert.Equal(t, "failed calls beside a slow server", shortCalls(t, f), 0)
		assert.AtMost(t, "calls of a server that needs two seconds", int(f.Servers[0].Calls.Load()), Calls/20)
	})
	Run(t, 4, 1, func(t *testing.T, f *Farm) {
		f.Servers[0].Hangs.Store(true)
		call := connect(t, f)
		failed := Load(Calls, 5*time.Second, func(ctx context.Context, _ string) error { return call(ctx, 500*time.Millisecond) })
		assert.AtMost(t, "failed calls of 500 ms beside a hung server", failed, 60)
	})
	Run(t, 4, 1, func(t *testing.T, f *Farm) {
		f.Servers[0].Hangs.Store(true)
		assert.AtMost(t, "failed calls of 16 workers beside a hung server", keepWorkersBusy(16, connect(t, f)), 30)
	})
}

// keepWorkersBusy lets workers make one call of 200 ms after another for a minute, with a deadline
// of 20 seconds, and returns how many have failed.
func keepWorkersBusy(count int, call TimedCall) int {
	var workers sync.WaitGroup
	var failed atomic.Int32
	end := time.Now().Add(time.Minute)
	for range count {
		workers.Go(func() {
			for time.Now().Before(end) {
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				if call(ctx, 200*time.Millisecond) != nil {
					failed.Add(1)
				}
				cancel()
			}
		})
	}
	workers.Wait()
	return int(failed.Load())
}
