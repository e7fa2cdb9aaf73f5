package probe

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
)

const (
	// A load has callsPerServer calls for each server. At 100 calls a second, they take
	// timePerServer.
	callsPerServer = 800
	timePerServer  = callsPerServer * time.Second / 100

	// shareMargin is by how many even shares the busiest server may exceed that of a release. If
	// each call goes to a random server, a share has a standard deviation below 1/√callsPerServer,
	// or 0.035. The margin is seven times that.
	shareMargin = 0.25
	// pollMargin is added to it for long polls. A run of them makes a server look behind, which
	// doubles the deviation.
	pollMargin = 0.25
	// failureMargin marks a single failed call more than in a release, because all servers are
	// healthy.
	failureMargin = 0.5

	shortWork = 5 * ms
)

// A traffic is an ordinary day of a website whose servers are all healthy.
type traffic struct {
	name string
	// run makes the calls, and returns how many have failed.
	run func(*website) int
	// extraMargin is added to shareMargin.
	extraMargin float64
	// hasNoBound says that the share is only compared with that of the release.
	hasNoBound bool
	// isInShortTest says that the short test runs it too.
	isInShortTest bool
}

var traffics = []traffic{
	{name: "Short calls alone", run: shortCalls},
	{name: "Beside three slow calls", run: besideSlowCalls, isInShortTest: true},
	{name: "A tenth are long polls", run: withLongPolls(0.1), extraMargin: pollMargin},
	{name: "Half are long polls", run: withLongPolls(0.5), extraMargin: pollMargin, hasNoBound: true},
	{name: "One near server", run: withOneNearServer},
	{name: "A rolling deployment", run: throughDeployment},
}

// load begins calls at a fixed rate without waiting for answers, and returns how many have failed.
func (w *website) load(workOf func(key string) time.Duration) int {
	count := callsPerServer * len(w.farm.Servers)
	return farm.Load(count, time.Minute, func(ctx context.Context, key string) error {
		return w.call(ctx, workOf(key))
	})
}

func shortCalls(w *website) int {
	return w.load(func(string) time.Duration { return shortWork })
}

// besideSlowCalls opens three calls that outlast all the short ones.
func besideSlowCalls(w *website) int {
	work := time.Duration(len(w.farm.Servers))*timePerServer + time.Second
	var slowCalls sync.WaitGroup
	var failedSlow atomic.Int32
	for range 3 {
		slowCalls.Go(func() {
			err := w.call(w.t.Context(), work)
			if err != nil {
				failedSlow.Add(1)
			}
		})
		sleep(100 * ms)
	}
	failedShort := shortCalls(w)
	slowCalls.Wait()
	return failedShort + int(failedSlow.Load())
}

// withLongPolls lets a random part of the calls wait between one and 30 seconds for their answers.
func withLongPolls(part float64) func(*website) int {
	return func(w *website) int {
		return w.load(func(key string) time.Duration {
			var seed [32]byte // The key is the seed, so that both trees get the same calls.
			copy(seed[:], key)
			random := rand.New(rand.NewChaCha8(seed))
			if random.Float64() >= part {
				return shortWork
			}
			return time.Second + time.Duration(random.Int64N(int64(29*time.Second)))
		})
	}
}

func withOneNearServer(w *website) int {
	w.farm.MoveAllButOneAway()
	return shortCalls(w)
}

// throughDeployment replaces one server after the other during the short calls. Each is away for
// the same time, so their shares should still be even.
func throughDeployment(w *website) int {
	failed := make(chan int, 1)
	go func() { failed <- shortCalls(w) }()
	for _, m := range w.farm.Servers {
		next := time.After(timePerServer)
		w.redeploy(m)
		<-next
	}
	return <-failed
}

// measureCallers runs some traffic on a new website, and prints or checks its figures.
func measureCallers(t *testing.T, day traffic, servers int) {
	t.Helper()
	size := fmt.Sprint(servers, " servers")
	t.Run(fmt.Sprintf("callers, %s, %s", size, day.name), func(t *testing.T) {
		farm.Run(t, servers, 1, func(t *testing.T, f *farm.Farm) {
			w := startWebsite(t, f)
			failed := day.run(w)
			bound := 1.3
			if day.hasNoBound {
				bound = noBound
			}
			figure{
				Title:     "The calls of the busiest server",
				Unit:      "even shares",
				Condition: day.name,
				Size:      size,
				Value:     f.BusiestShare(),
				Limit:     1,
				Bound:     bound,
				Margin:    shareMargin + day.extraMargin,
			}.report(t)
			figure{
				Title:     fmt.Sprintf("Of %d calls for each server, those that fail", callsPerServer),
				Condition: day.name,
				Size:      size,
				Value:     float64(failed),
				Bound:     0,
				Margin:    failureMargin,
			}.report(t)
		})
	})
}

// TestOrdinaryCallers checks the bounds for four servers, or prints the figures of all sizes.
func TestOrdinaryCallers(t *testing.T) {
	for _, servers := range []int{2, 4, 8} {
		for _, day := range traffics {
			isChecked := servers == 4 && (long.Enabled() || day.isInShortTest)
			if *isPrinting || isChecked {
				measureCallers(t, day, servers)
			}
		}
	}
}
