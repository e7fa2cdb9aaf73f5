package selkiehttp_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkiehttp"
)

// baseIn returns a transport that dials from the caller of a farm.
func baseIn(f *farm.Farm) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, _, to string) (net.Conn, error) { return f.Caller.Dial(ctx, to) }}
}

func serveOn(t *testing.T, m *farm.Machine, h http.HandlerFunc) {
	t.Helper()
	server := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(m.Listener())
	t.Cleanup(func() { server.Close() })
}

// startWork starts servers that take some time for each request, and returns a transport to them.
func startWork(t *testing.T, f *farm.Farm, d time.Duration, fail http.HandlerFunc) *selkiehttp.Transport {
	t.Helper()
	for _, m := range f.Servers {
		serveOn(t, m, func(w http.ResponseWriter, r *http.Request) {
			if !m.Work(d) {
				fail(w, r)
			}
		})
	}
	return &selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f)}
}

func answerWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func callsOf(transport http.RoundTripper, method string) farm.Call {
	return func(ctx context.Context, key string) error {
		request, err := http.NewRequestWithContext(ctx, method, "http://web/"+key, nil)
		if err != nil {
			return err
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	}
}

func byPath(r *http.Request) string { return r.URL.Path }

// With -v -seeds 20, this prints its figures.
func TestFailedCallsAfterFaults(t *testing.T) {
	long.Only(t)
	t.Run("without a key", func(t *testing.T) {
		farm.MeasureFaults(t, 50, func(t *testing.T, f *farm.Farm) farm.Call {
			return callsOf(startWork(t, f, 10*time.Millisecond, nil), http.MethodGet)
		})
	})
	t.Run("with a key", func(t *testing.T) {
		farm.MeasureKeyedFaults(t, func(t *testing.T, f *farm.Farm) farm.Call {
			transport := startWork(t, f, 10*time.Millisecond, nil)
			transport.Key = byPath
			return callsOf(transport, http.MethodGet)
		})
	})
}

// timedCalls starts servers for which the path of a request says how long its work takes.
func timedCalls(t *testing.T, f *farm.Farm) farm.TimedCall {
	for _, m := range f.Servers {
		serveOn(t, m, func(_ http.ResponseWriter, r *http.Request) {
			work, _ := time.ParseDuration(r.URL.Path[1:])
			m.Work(work)
		})
	}
	call := callsOf(&selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f)}, http.MethodPost)
	return func(ctx context.Context, work time.Duration) error { return call(ctx, work.String()) }
}

// With -v, this prints its figures.
func TestSharesOfHealthyServers(t *testing.T) {
	long.Only(t)
	farm.MeasureShares(t, timedCalls)
}

func TestCallsAreDivertedFromAServerThatIsBehind(t *testing.T) {
	long.Only(t)
	farm.MeasureDiversion(t, timedCalls)
}

func TestServerThatHangsAfterItsHeadersAttractsNoCalls(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		for _, m := range f.Servers {
			serveOn(t, m, func(w http.ResponseWriter, _ *http.Request) {
				if m.Hangs.Load() {
					http.NewResponseController(w).Flush()
				}
				m.Work(100 * time.Millisecond)
			})
		}
		f.Servers[0].Hangs.Store(true)
		farm.Load(400, time.Second, callsOf(&selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f)}, http.MethodPost))
		assert.AtMost(t, "calls of that server", int(f.Servers[0].Calls.Load()), 150)
	})
}

func TestHungServerLosesItsShare(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := callsOf(startWork(t, f, 10*time.Millisecond, nil), http.MethodGet)
		f.Servers[0].Hangs.Store(true)
		// The server gets the calls of its first 250 ms, and then one in each second.
		assert.AtMost(t, "failed calls", farm.Load(long.Pick(400, 2000), time.Second, call), long.Pick(25, 40))
	})
}

func TestKeyStaysWithAServerWhoseCallsAreStillOpen(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		transport := startWork(t, f, 10*time.Millisecond, nil)
		transport.Key = func(*http.Request) string { return "key" }
		for _, m := range f.Servers {
			m.Hangs.Store(true)
		}
		farm.Load(20, time.Second, callsOf(transport, http.MethodGet))
		for _, m := range f.Servers {
			if calls := m.Calls.Load(); calls != 0 && calls != 20 {
				t.Errorf("a server got %d of the 20 calls for one key", calls)
			}
		}
	})
}

func TestKeysLeaveOnlyAHungServer(t *testing.T) {
	farm.CheckKeys(t, func(t *testing.T, f *farm.Farm) farm.Call {
		transport := startWork(t, f, 10*time.Millisecond, nil)
		transport.Key = byPath
		return callsOf(transport, http.MethodGet)
	})
}

// A reverse proxy has no deadline.
func TestTimeoutOfTheBaseLetsAKeyLeaveAHungServer(t *testing.T) {
	farm.Run(t, 3, 1, func(t *testing.T, f *farm.Farm) {
		transport := startWork(t, f, 10*time.Millisecond, nil)
		base := baseIn(f)
		base.ResponseHeaderTimeout = time.Second
		transport.Base = base
		transport.Key = byPath
		f.Servers[0].Hangs.Store(true)
		assert.AtMost(t, "failed calls", farm.Load(800, time.Hour, callsOf(transport, http.MethodGet)), 55)
	})
}

func TestHealthyServersShareCallsEvenly(t *testing.T) {
	for name, work := range map[string]time.Duration{"one at a time": time.Millisecond, "many at a time": 200 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
				assert.Equal(t, "failed calls", farm.Load(600, time.Second, callsOf(startWork(t, f, work, nil), http.MethodGet)), 0)
				for _, m := range f.Servers {
					assert.AtMost(t, "calls of one server", int(m.Calls.Load()), 210)
				}
			})
		})
	}
}

func TestServerThatFailsAtOnceGetsOnlyItsShareAndRecovers(t *testing.T) {
	failures := map[string]http.HandlerFunc{
		"503":   answerWith(http.StatusServiceUnavailable),
		"429":   answerWith(http.StatusTooManyRequests),
		"reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	}
	for name, fail := range failures {
		for _, work := range long.Pick([]time.Duration{100 * time.Millisecond}, []time.Duration{100 * time.Millisecond, 5 * time.Second}) {
			t.Run(fmt.Sprint(name, " beside ", work), func(t *testing.T) {
				farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
					call := callsOf(startWork(t, f, work, fail), http.MethodPost)
					broken := f.Servers[0]
					broken.Fails.Store(true)
					assert.AtMost(t, "failed calls", farm.Load(400, time.Minute, call), 150)
					broken.Fails.Store(false)
					broken.Calls.Store(0)
					farm.Load(200, time.Minute, call)
					assert.AtMost(t, "calls of the others after the recovery", 200-int(broken.Calls.Load()), 175)
				})
			})
		}
	}
}

func TestClosedPortIsTriedOnlyForItsShare(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := callsOf(startWork(t, f, 100*time.Millisecond, nil), http.MethodPost)
		f.Servers[0].Web.Kill()
		assert.Equal(t, "failed calls", farm.Load(400, time.Second, call), 0)
		// The healthy servers need about 20 connections.
		assert.AtMost(t, "dials", f.Caller.Web.Host().Sent().Dials, 180)
	})
}
