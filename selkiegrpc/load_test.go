package selkiegrpc_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkiegrpc"
)

// errorLog has the errors that gRPC has logged.
var errorLog assert.LogBook

func TestMain(m *testing.M) {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, &errorLog))
	m.Run()
}

// startWork starts servers that take some time for each call, and returns a client whose
// connections are ready. A call takes longer if its metadata has the key "work". The method
// List takes a second instead, and is not counted.
func startWork(t *testing.T, f *farm.Farm, d time.Duration, options ...grpc.DialOption) grpc_health_v1.HealthClient {
	t.Helper()
	return grpc_health_v1.NewHealthClient(connectToWork(t, f, d, options...))
}

// answerSlowly answers a call after about a second.
func answerSlowly(_ any, stream grpc.ServerStream) error {
	time.Sleep(800*time.Millisecond + rand.N(400*time.Millisecond))
	return stream.SendMsg(new(grpc_health_v1.HealthCheckResponse))
}

// connectToWork is like startWork, but returns the connection. Methods of other services are slow,
// and are not counted.
func connectToWork(t *testing.T, f *farm.Farm, d time.Duration, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	for _, m := range f.Servers {
		server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
			if _, isList := request.(*grpc_health_v1.HealthListRequest); isList {
				<-time.After(time.Second)
				return h(ctx, request)
			}
			extra, _ := time.ParseDuration(strings.Join(metadata.ValueFromIncomingContext(ctx, "work"), ""))
			if !m.Work(d + extra) {
				return nil, status.Error(codes.Internal, "no database")
			}
			return h(ctx, request)
		}), grpc.UnknownServiceHandler(answerSlowly))
		grpc_health_v1.RegisterHealthServer(server, health.NewServer())
		go server.Serve(m.Listener())
		t.Cleanup(server.Stop)
	}
	conn, err := grpc.NewClient("selkie:///web", append(options, grpc.WithResolvers(selkiegrpc.Builder{Node: f.Caller.Node}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(f.Caller.Dial))...)
	must(t, err)
	t.Cleanup(func() { must(t, conn.Close()) })
	conn.Connect()
	<-time.After(time.Second)
	return conn
}

func withoutKeys(client grpc_health_v1.HealthClient) farm.Call {
	return func(ctx context.Context, _ string) error {
		_, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		return err
	}
}

func withKeys(client grpc_health_v1.HealthClient) farm.Call {
	return func(ctx context.Context, key string) error {
		return withoutKeys(client)(selkiegrpc.WithKey(ctx, key), "")
	}
}

// With -v -seeds 20, this prints its figures.
func TestFailedCallsAfterFaults(t *testing.T) {
	long.Only(t)
	t.Run("without a key", func(t *testing.T) {
		farm.MeasureFaults(t, 50, func(t *testing.T, f *farm.Farm) farm.Call { return withoutKeys(startWork(t, f, 10*time.Millisecond)) })
	})
	t.Run("with a key", func(t *testing.T) {
		farm.MeasureKeyedFaults(t, func(t *testing.T, f *farm.Farm) farm.Call { return withKeys(startWork(t, f, 10*time.Millisecond)) })
	})
}

func TestKeysLeaveOnlyAHungServer(t *testing.T) {
	farm.CheckKeys(t, func(t *testing.T, f *farm.Farm) farm.Call { return withKeys(startWork(t, f, 10*time.Millisecond)) })
}

func TestHungServerLosesItsShare(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := withoutKeys(startWork(t, f, 10*time.Millisecond))
		f.Servers[0].Hangs.Store(true)
		// The server gets the calls of its first 250 ms, and then one in each second.
		assert.AtMost(t, "failed calls", farm.Load(400, time.Second, call), 12)
	})
}

func timedCalls(t *testing.T, f *farm.Farm) farm.TimedCall {
	call := withoutKeys(startWork(t, f, 0))
	return func(ctx context.Context, work time.Duration) error {
		return call(metadata.AppendToOutgoingContext(ctx, "work", fmt.Sprint(work.Nanoseconds(), "ns")), "")
	}
}

// With -v, this prints its figures.
func TestSharesOfHealthyServers(t *testing.T) {
	long.Only(t)
	farm.MeasureShares(t, timedCalls)
}

func TestCallsAreDivertedFromAServerThatIsBehind(t *testing.T) {
	farm.MeasureDiversion(t, timedCalls)
}

func TestOpenAndCancelledStreamsLeaveTheSharesEven(t *testing.T) {
	for name, lifetime := range map[string]time.Duration{"open": time.Hour, "cancelled": 300 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
				client := startWork(t, f, 5*time.Millisecond)
				streams := make(map[string]int)
				var mu sync.Mutex
				failed := farm.Load(800, time.Second, func(ctx context.Context, _ string) error {
					streamCtx, cancel := context.WithCancel(t.Context())
					time.AfterFunc(lifetime, cancel)
					stream, err := client.Watch(streamCtx, &grpc_health_v1.HealthCheckRequest{})
					if err != nil {
						return err
					}
					server, _ := peer.FromContext(stream.Context())
					mu.Lock()
					streams[server.Addr.String()]++
					mu.Unlock()
					return withoutKeys(client)(ctx, "")
				})
				assert.Equal(t, "failed calls", failed, 0)
				for _, m := range f.Servers {
					assert.AtMost(t, "short calls of one server", int(m.Calls.Load()), 260)
					assert.AtMost(t, "streams of one server", streams[m.Web.LocalAddr().String()], 260)
				}
			})
		})
	}
}

// A caller that gives up, as after a hedged call, has not had an answer.
func TestHungServerLosesItsShareOfCallsThatAreCancelled(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := withoutKeys(startWork(t, f, 10*time.Millisecond))
		f.Servers[0].Hangs.Store(true)
		failed := farm.Load(400, time.Minute, func(ctx context.Context, _ string) error {
			ctx, cancel := context.WithCancel(ctx)
			defer time.AfterFunc(30*time.Millisecond, cancel).Stop()
			return call(ctx, "")
		})
		assert.AtMost(t, "cancelled calls", failed, 12)
	})
}

func TestHealthyServersShareCallsEvenlyBesideAStream(t *testing.T) {
	for _, work := range []time.Duration{time.Millisecond, 200 * time.Millisecond} {
		farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
			client := startWork(t, f, work)
			_, err := client.Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
			must(t, err)
			assert.Equal(t, "failed calls", farm.Load(400, time.Second, withoutKeys(client)), 0)
			for _, m := range f.Servers {
				assert.AtMost(t, "calls of one server", int(m.Calls.Load()), 115)
			}
		})
	}
}

func TestServerThatFailsAtOnceGetsOnlyItsShareAndRecovers(t *testing.T) {
	for _, work := range []time.Duration{100 * time.Millisecond, 5 * time.Second} {
		t.Run(fmt.Sprint("beside ", work), func(t *testing.T) {
			farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
				call := withoutKeys(startWork(t, f, work))
				broken := f.Servers[0]
				broken.Fails.Store(true)
				assert.AtMost(t, "failed calls", farm.Load(400, time.Minute, call), 101)
				broken.Fails.Store(false)
				broken.Calls.Store(0)
				farm.Load(200, time.Minute, call)
				assert.AtMost(t, "calls of the others after the recovery", 200-int(broken.Calls.Load()), 165)
			})
		})
	}
}

func TestClosedPortGetsNoCalls(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := withoutKeys(startWork(t, f, 100*time.Millisecond))
		f.Servers[0].Web.Kill()
		assert.AtMost(t, "failed calls", farm.Load(200, time.Second, call), 1)
	})
}

func TestDisabledServiceConfigLosesNoKeySilently(t *testing.T) {
	const remedy = `{"loadBalancingConfig":[{"selkie":{}}]}`
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		call := withKeys(startWork(t, f, time.Millisecond, grpc.WithDisableServiceConfig(), grpc.WithDefaultServiceConfig(remedy)))
		set, err := f.Caller.Node.Resolve(t.Context(), "web")
		must(t, err)
		for _, m := range f.Servers {
			m.Fails.Store(m.Web.LocalAddr() != set.ForKey("key", 1)[0].Addr)
		}
		for range 8 {
			must(t, call(t.Context(), "key"))
		}
		errorLog.Want(t)
	})
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		// A program without keys may rely on its own policy.
		must(t, withoutKeys(startWork(t, f, time.Millisecond, grpc.WithDisableServiceConfig()))(t.Context(), ""))
		errorLog.Want(t, remedy)
	})
}
