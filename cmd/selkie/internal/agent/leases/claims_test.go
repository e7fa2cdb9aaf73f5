package leases

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases/leasetest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func numberedClaims(count int) []client.Claim {
	claims := make([]client.Claim, count)
	for i := range claims {
		claims[i] = client.Claim{Lease: fmt.Sprint("job-", i), Holder: "worker", Secret: "secret"}
	}
	return claims
}

// tokensOf acquires or renews leases in one request, and wants all of them to be granted.
func tokensOf(t *testing.T, r *leaseRig, claims []client.Claim) (tokens []uint64) {
	t.Helper()
	results, err := r.API.AcquireClaims(t.Context(), claims)
	assert.Must(t, err)
	for _, result := range results {
		assert.Must(t, result.Err)
		assert.Equal(t, "the validity", result.Grant.ValidFor, 4*time.Second)
		tokens = append(tokens, result.Grant.Token)
	}
	return tokens
}

func TestOneRequestKeepsManyLeasesUntilItLeavesThemOut(t *testing.T) {
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a, b := rigs[0], rigs[1]
		a.AwaitGrants(t)
		claims := numberedClaims(100)
		granted := tokensOf(t, b, claims)
		for range 20 {
			time.Sleep(time.Second / 2)
			assert.Equal(t, "the tokens after a renewal", tokensOf(t, b, claims[1:]), granted[1:])
		}
		assert.Must(t, a.Acquire(t, "job-0", "other", 0))
		leasetest.WantStatus(t, a.Acquire(t, "job-1", "other", 0), http.StatusConflict, "worker")
	})
}

func TestRefusedClaimDoesNotAffectTheOthers(t *testing.T) {
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a, b := rigs[0], rigs[1]
		a.AwaitGrants(t)
		assert.Must(t, a.Acquire(t, "job-0", "other", 0))
		claims := numberedClaims(3)
		claims[1].Lease = "no name"
		claims[2].Services = []selkie.Service{primary}

		results, err := b.API.AcquireClaims(t.Context(), claims)
		assert.Must(t, err)
		leasetest.WantStatus(t, results[0].Err, http.StatusConflict, "other")
		leasetest.WantStatus(t, results[1].Err, http.StatusBadRequest, "name")
		assert.Must(t, results[2].Err)
		time.Sleep(time.Second)
		assert.Equal(t, "the service is offered", a.OffersOfDB() != "", true)
	})
}

func TestMalformedClaimsChangeNothing(t *testing.T) {
	const good = `{"lease":"job","holder":"worker"}`
	withLeaseRigs(t, "a", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a := rigs[0]
		a.AwaitGrants(t)
		for bad, want := range map[string]string{
			good:                                     "claims[1]: the lease job is claimed twice",
			`{"holder":"worker"}`:                    "claims[1]: lease is",
			`{"lease":"b","holder":"w","wait":true}`: "claims[1]: only the request for a single lease can wait",
			`{"lease":"b","holder":"w","ttl_seconds":1}`: "claims[1]: ttl_seconds must be",
			`{"lease":"b","holder":"w","ttl":9}`:         "claims[1]: the field ttl",
			`7`:                                          "claims[1]: ",
			strings.Repeat(good+",", api.MaxClaims) + good: "claims has more than 1024 elements",
		} {
			clitest.WantTexts(t, a.Request(http.MethodPost, "/api/v1/leases", `{"claims":[`+good+","+bad+"]}"), want)
		}
		assert.Must(t, a.Acquire(t, "job", "other", 0))
	})
}

func TestOpenClaimsAreLimitedWhileTheVotersAreSilent(t *testing.T) {
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a, b := rigs[0], rigs[1]
		a.AwaitGrants(t)
		assert.Must(t, a.node.Close())
		var refused atomic.Int64
		var asking sync.WaitGroup
		for range 6 {
			asking.Go(func() {
				results, err := b.API.AcquireClaims(t.Context(), numberedClaims(api.MaxClaims))
				if err != nil {
					leasetest.WantStatus(t, err, http.StatusTooManyRequests, "claims at a time")
					refused.Add(1)
					return
				}
				leasetest.WantStatus(t, results[0].Err, http.StatusServiceUnavailable, "")
			})
		}
		asking.Wait()
		assert.Equal(t, "the refused requests", refused.Load(), int64(2))
		_, err := b.API.AcquireClaims(t.Context(), numberedClaims(api.MaxClaims))
		assert.Must(t, err)
	})
}
