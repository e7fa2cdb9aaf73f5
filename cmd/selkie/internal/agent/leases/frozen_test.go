package leases

import (
	"net/http"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// The agents of the first two waiters keep running, but their clients send nothing more.
func TestFrozenWaitersDelayATakeoverByLessThanASecond(t *testing.T) {
	withLeaseRigs(t, "abc", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		holder := client.Claim{Lease: "job", Holder: "first"}
		_, err := rigs[0].API.AcquireClaim(t.Context(), holder, time.Minute)
		assert.Must(t, err)
		_, err = rigs[0].API.AcquireClaim(t.Context(), holder, 0)
		assert.Must(t, err)
		for _, r := range rigs[1:] {
			go func() {
				request := api.AcquireRequest{Holder: "frozen at " + r.name, Wait: true, TimeoutSeconds: 60}
				if r.API.Call(t.Context(), http.MethodPost, "/api/v1/leases/job", request, nil) == nil {
					t.Error("a frozen waiter has got the lease")
				}
			}()
			time.Sleep(100 * time.Millisecond)
		}
		granted := make(chan error)
		go func() {
			_, err := rigs[2].API.AcquireClaim(t.Context(), client.Claim{Lease: "job", Holder: "running"}, time.Minute)
			granted <- err
		}()
		time.Sleep(time.Second)

		released := time.Now()
		assert.Must(t, rigs[0].API.ReleaseClaim(t.Context(), holder))
		assert.Must(t, <-granted)
		assert.AtMost(t, "the time of the takeover", time.Since(released), time.Second)
	})
}
