package selkiehttp_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkiehttp"
)

// startMix starts servers with the paths "poll", "ping" and "work", of which only the last calls
// [farm.Machine.Work]. The query of a request is its key.
func startMix(t *testing.T, f *farm.Farm) farm.Call {
	for _, m := range f.Servers {
		serveOn(t, m, func(_ http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/poll":
				<-time.After(30 * time.Second)
			case "/work":
				m.Work(5 * time.Millisecond)
			}
		})
	}
	byQuery := func(r *http.Request) string { return r.URL.RawQuery }
	transport := &selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f), Key: byQuery}
	return callsOf(transport, http.MethodGet)
}

func withKeys(get farm.Call, path string) farm.Call {
	return func(ctx context.Context, key string) error { return get(ctx, path+"?"+key) }
}

func withoutKeys(get farm.Call, path string) farm.Call {
	return func(ctx context.Context, _ string) error { return get(ctx, path) }
}

// With -v -seeds 5, this prints its figures.
func TestQuickCallsStayEvenBesideSlowOnes(t *testing.T) {
	long.Only(t)
	t.Parallel()
	// In four minutes, a random choice stays more than six standard deviations below the bound.
	farm.MeasureMix(t, 4*time.Minute, func(t *testing.T, f *farm.Farm) []farm.Flow {
		get := startMix(t, f)
		return []farm.Flow{
			{Rate: 14, Call: withKeys(get, "poll")},
			{Rate: 7, Call: withoutKeys(get, "work")},
		}
	})
}

func TestServerThatAnswersRequestsWithKeysKeepsItsShare(t *testing.T) {
	long.Only(t)
	t.Parallel()
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		get := startMix(t, f)
		slow := f.Servers[0]
		slow.Delay.Store(int64(30 * time.Second))
		failed := farm.Load(800, time.Minute, func(ctx context.Context, key string) error {
			if err := get(ctx, "ping?"+key); err != nil {
				return err
			}
			return get(ctx, "work")
		})
		assert.Equal(t, "failed calls", failed, 0)
		assert.AtMost(t, "calls of the other servers", 800-int(slow.Calls.Load()), 700)
	})
}

func TestHungServerLosesItsShareBesideRequestsWithKeys(t *testing.T) {
	long.Only(t)
	t.Parallel()
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		get := startMix(t, f)
		f.Servers[0].Hangs.Store(true)
		go farm.Load(400, time.Second, withKeys(get, "work"))
		assert.AtMost(t, "failed calls", farm.Load(400, time.Second, withoutKeys(get, "work")), 25)
	})
}
