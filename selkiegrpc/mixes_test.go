package selkiegrpc_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkiegrpc"
)

func openStream(ctx context.Context, client grpc_health_v1.HealthClient) error {
	_, err := client.Watch(ctx, &grpc_health_v1.HealthCheckRequest{})
	return err
}

func callSlowMethod(ctx context.Context, client grpc_health_v1.HealthClient) error {
	_, err := client.List(ctx, &grpc_health_v1.HealthListRequest{})
	return err
}

// With -v -seeds 5, this prints its figures.
func TestQuickCallsStayEvenBesideSlowOnes(t *testing.T) {
	long.Only(t)
	mixes := map[string]struct {
		call    func(context.Context, grpc_health_v1.HealthClient) error
		rate    float64
		hasKeys bool
	}{
		"streams":                 {call: openStream, rate: 5},
		"streams with keys":       {call: openStream, rate: 5, hasKeys: true},
		"a slow method":           {call: callSlowMethod, rate: 80},
		"a slow method with keys": {call: callSlowMethod, rate: 80, hasKeys: true},
	}
	for name, mix := range mixes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			farm.MeasureMix(t, time.Minute, func(t *testing.T, f *farm.Farm) []farm.Flow {
				client := startWork(t, f, 5*time.Millisecond)
				slow := func(ctx context.Context, key string) error {
					if mix.hasKeys {
						ctx = selkiegrpc.WithKey(ctx, key)
					}
					return mix.call(ctx, client)
				}
				return []farm.Flow{
					{Burst: 40, Rate: mix.rate, Call: slow},
					{Rate: 20, Call: withoutKeys(client)},
				}
			})
		})
	}
}

// Each of these methods has too few calls to be behind, but together they keep every server behind.
func TestQuickCallsStayEvenBesideEightSlowMethods(t *testing.T) {
	long.Only(t)
	farm.MeasureMix(t, time.Minute, func(t *testing.T, f *farm.Farm) []farm.Flow {
		conn := connectToWork(t, f, 20*time.Millisecond)
		slow := func(ctx context.Context, _ string) error {
			method := fmt.Sprint("/reports/Kind", rand.N(8))
			request := new(grpc_health_v1.HealthCheckRequest)
			return conn.Invoke(ctx, method, request, new(grpc_health_v1.HealthCheckResponse))
		}
		return []farm.Flow{
			{Rate: 80, Call: slow},
			{Rate: 20, Call: withoutKeys(grpc_health_v1.NewHealthClient(conn))},
		}
	})
}
