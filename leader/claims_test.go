package leader

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func numberedClaims(count int) []Claim {
	claims := make([]Claim, count)
	for i := range claims {
		claims[i] = Claim{Lease: fmt.Sprint("shard", i), Holder: "program"}
	}
	return claims
}

// tokensOf wants all claims to be granted, and returns their tokens.
func tokensOf(t *testing.T, g *Group, claims []Claim) (tokens []uint64) {
	t.Helper()
	for _, result := range g.TryAcquireAll(t.Context(), claims) {
		assert.WantError(t, "a claim", result.Err, nil)
		tokens = append(tokens, result.Grant.Token)
	}
	return tokens
}

func TestClaimsKeepTheirLeasesThroughAnElection(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, claims := w.named("d").group, numberedClaims(50)
		granted := tokensOf(t, d, claims)
		for round := range 30 {
			if round == 10 {
				assert.Must(t, w.leader().node.Close())
			}
			time.Sleep(time.Second / 2)
			assert.Equal(t, "the tokens", tokensOf(t, d, claims), granted)
		}
	})
}

func TestClaimLearnsOfItsEvictionBesideOthersThatAreRenewed(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, claims := w.named("d").group, numberedClaims(2)
		granted := tokensOf(t, d, claims)
		var evicting sync.WaitGroup
		defer evicting.Wait()
		evicting.Go(func() {
			_, err := w.named("a").group.Evict(t.Context(), "shard0")
			assert.WantError(t, "Evict", err, nil)
		})
		time.Sleep(time.Second)
		results := d.TryAcquireAll(t.Context(), claims)
		assert.WantError(t, "the evicted claim", results[0].Err, ErrEvicted)
		assert.Equal(t, "the token of the other", results[1].Grant.Token, granted[1])
	})
}

func TestReleaseIsNotUndoneByClaimsThatWait(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, claims := w.named("d").group, numberedClaims(3)
		granted := tokensOf(t, d, claims)
		time.Sleep(time.Second / 2)
		tokensOf(t, d, claims[2:]) // The next batch of renewals has to wait.
		renewal := make(chan []Result, 1)
		go func() { renewal <- d.TryAcquireAll(t.Context(), claims[:2]) }()
		synctest.Wait()
		assert.Must(t, d.Release(t.Context(), "shard0", "program"))

		results := <-renewal
		assert.WantError(t, "the released claim", results[0].Err, ErrEvicted)
		assert.Equal(t, "the token of the other", results[1].Grant.Token, granted[1])
		_, err := d.TryAcquire(t.Context(), "shard0", "next")
		assert.WantError(t, "the next holder", err, nil)
	})
}

func TestRepeatedClaimsDoNotOverfillARenewal(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		d, claims := w.named("d").group, numberedClaims(wire.MaxLeases/2+1)
		granted := tokensOf(t, d, claims)
		time.Sleep(time.Second / 2)
		began := time.Now()
		var asking sync.WaitGroup
		for range 4 {
			asking.Go(func() { assert.Equal(t, "the tokens", tokensOf(t, d, claims), granted) })
		}
		asking.Wait()
		assert.AtMost(t, "the time", time.Since(began), time.Second/2)
	})
}
