package leases

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases/leasetest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
)

func claim(t *testing.T, r *leaseRig, c client.Claim) client.Grant {
	t.Helper()
	grant, err := r.API.AcquireClaim(t.Context(), c, 0)
	assert.Must(t, err)
	return grant
}

func TestEveryAgentNamesTheHolder(t *testing.T) {
	withLeaseRigs(t, "abcd", threeVoters, func(t *testing.T, rigs []*leaseRig) {
		a, d := rigs[0], rigs[3]
		d.AwaitGrants(t)
		assert.Equal(t, "a free lease", d.Request("GET", "/api/v1/leases/jobs/a", ""), "200 {\"holders\":[]}\n")
		grant := claim(t, a, client.Claim{Lease: "jobs/a", Holder: "web-1", Secret: "hush"})
		time.Sleep(300 * time.Millisecond)
		holder, err := d.API.HolderOf(t.Context(), "jobs/a")
		assert.Must(t, err)
		assert.Equal(t, "the holder", holder, client.Holder{Lease: "jobs/a", Name: "web-1", Member: "a", MemberAddr: parttest.Addr(0), Token: grant.Token})
		clitest.WantTexts(t, d.Request("GET", "/api/v1/leases", ""), `200 {"holders":[{"lease":"jobs/a","holder":"web-1",`)
		leasetest.WantStatus(t, d.Acquire(t, "jobs/a", "web-1", 0), http.StatusConflict, "another holder: web-1 on a")
		leasetest.WantStatus(t, d.Acquire(t, "jobs/a", "web-2", time.Second), http.StatusConflict, "another holder: web-1 on a")
		for _, path := range []string{"/api/v1/leases/", "/api/v1/leases/a%20b?watch=true", "/api/v1/leases?watch=perhaps"} {
			clitest.WantTexts(t, d.Request("GET", path, ""), "400 ")
		}

		assert.Must(t, rigs[1].node.Close())
		assert.Must(t, rigs[2].node.Close())
		time.Sleep(20 * time.Second)
		for _, path := range []string{"/api/v1/leases", "/api/v1/leases/jobs/a"} {
			clitest.WantTexts(t, d.Request("GET", path, ""), "503 ", "voters are missing")
		}
	})
}

func TestManyClientsOfOneAgentAreAllServed(t *testing.T) {
	withLeaseRigs(t, "abcd", threeVoters, func(t *testing.T, rigs []*leaseRig) {
		a, d := rigs[0], rigs[3]
		d.AwaitGrants(t)
		const leases = 40
		var clients sync.WaitGroup
		var taken atomic.Int32
		for i := range leases {
			clients.Go(func() {
				name := fmt.Sprint("shard", i)
				assert.WantError(t, "a grant", a.Acquire(t, name, "first", 0), nil)
				_, err := d.API.Leader(t.Context())
				assert.WantError(t, "a question", err, nil)
				if d.Acquire(t, name, "second", 5500*time.Millisecond) == nil {
					taken.Add(1)
				}
			})
		}
		clients.Wait()
		assert.Equal(t, "the leases that were taken over", taken.Load(), leases)
	})
}

func TestReleaseWithoutTheSecretEvictsTheHolder(t *testing.T) {
	for name, evict := range map[string]func(context.Context, *client.Client) error{
		"DELETE": func(ctx context.Context, c *client.Client) error { return c.ReleaseLease(ctx, "job", "web-1") },
		"evict": func(ctx context.Context, c *client.Client) error {
			evicted, err := c.Evict(ctx, "job")
			assert.Equal(t, "the evicted holder", evicted.Name, "web-1")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
				a, b := rigs[0], rigs[1]
				a.AwaitGrants(t)
				ours := client.Claim{Lease: "job", Holder: "web-1", Secret: "hush"}
				claim(t, a, ours)
				done := make(chan error)
				go func() { done <- evict(t.Context(), b.API) }()
				time.Sleep(time.Second)
				leasetest.WantStatus(t, b.Acquire(t, "job", "web-2", 0), http.StatusConflict, "web-1")
				_, err := a.API.AcquireClaim(t.Context(), ours, 0)
				leasetest.WantStatus(t, err, http.StatusGone, "evicted")
				assert.Must(t, a.API.ReleaseClaim(t.Context(), ours))
				assert.Must(t, <-done)
				assert.Must(t, b.Acquire(t, "job", "web-2", 0))
				clitest.WantTexts(t, a.Logged.String(), `msg="lease lost" lease=job holder=web-1 `, `reason="its holder was evicted"`)
			})
		})
	}
}

func TestGrantsAndLossesAreInTheLogAndTheMetrics(t *testing.T) {
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a, b := rigs[0], rigs[1]
		a.AwaitGrants(t)
		ours := client.Claim{Lease: "job", Holder: "web-1", Secret: "hush"}
		first := claim(t, b, ours)
		claim(t, b, ours)
		granted := make(chan error)
		go func() { granted <- a.Acquire(t, "job", "web-2", time.Minute) }()
		time.Sleep(time.Second)
		clitest.WantTexts(t, b.Request("GET", "/metrics", ""), `selkie_lease_held{lease="job"} 1`)
		clitest.WantTexts(t, a.Request("GET", "/metrics", ""), `selkie_lease_held{lease="job"} 0`)
		assert.Must(t, b.API.ReleaseClaim(t.Context(), ours))
		assert.Must(t, <-granted)
		time.Sleep(5 * time.Second)

		logged := b.Logged.String()
		clitest.WantTexts(t, logged, fmt.Sprintf(`msg="lease released" lease=job holder=web-1 token=%d held=1.0`, first.Token))
		assert.Equal(t, "the grants in the log", strings.Count(logged, `msg="lease granted" lease=job holder=web-1 token=`), 1)
		clitest.WantTexts(t, a.Logged.String(), `msg="lease lost" lease=job holder=web-2 `, "not renewed")
		assert.Equal(t, "the metric stays", strings.Contains(a.Request("GET", "/metrics", ""), "selkie_lease_held{"), false)
	})
}

func TestServiceIsOfferedOnlyWhileItsLeaseIsRenewed(t *testing.T) {
	withLeaseRigs(t, "abc", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		a, b, c := rigs[0], rigs[1], rigs[2]
		a.AwaitGrants(t)
		wantEndpoints := func(want string) {
			t.Helper()
			time.Sleep(500 * time.Millisecond)
			offers, err := a.API.Services(t.Context(), "primary", true)
			assert.Must(t, err)
			var got []string
			for _, o := range offers {
				got = append(got, fmt.Sprint(o.Member, " ", o.Addr.Port(), " ", o.Token))
			}
			assert.Equal(t, "the offers", strings.Join(got, ", "), want)
		}
		primary := []selkie.Service{{Name: "primary", Addr: netip.AddrPortFrom(netip.Addr{}, 5432)}}
		first, second := client.Claim{Lease: "db", Holder: "one", Services: primary}, client.Claim{Lease: "db", Holder: "two", Services: primary}
		wantEndpoints(fmt.Sprint("b 5432 ", claim(t, b, first).Token))
		assert.Must(t, b.API.ReleaseClaim(t.Context(), first))
		wantEndpoints("")
		wantEndpoints(fmt.Sprint("c 5432 ", claim(t, c, second).Token))
		time.Sleep(3500 * time.Millisecond)
		wantEndpoints("")

		for body, want := range map[string]string{
			`{"holder":"a","services":{"Primary":"80"}}`: "not a valid service name",
			`{"holder":"a","services":{"primary":"0"}}`:  "port",
			`{"holder":"a","secret":""}`:                 "secret is empty",
		} {
			clitest.WantTexts(t, a.Request("POST", "/api/v1/leases/db", body), "400 ", want)
		}
	})
}

func TestReleaseOfAHolderThatIsCutOffIsLoggedAsALoss(t *testing.T) {
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		rigs[0].AwaitGrants(t)
		assert.Must(t, rigs[1].Acquire(t, "job", "web-1", 0))
		assert.Must(t, rigs[0].node.Close())
		leasetest.WantStatus(t, rigs[1].API.ReleaseLease(t.Context(), "job", "web-1"), http.StatusServiceUnavailable, "")
		clitest.WantTexts(t, rigs[1].Logged.String(), `msg="lease lost" lease=job`)
	})
}
