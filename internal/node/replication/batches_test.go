package replication

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/joining"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// A stallingStar is a star whose first member does not answer.
type stallingStar struct{ *star }

func (s stallingStar) Call(ctx context.Context, to swim.ID, question []byte, size int) ([]byte, error) {
	if to.Generation() == 1 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.star.Call(ctx, to, question, size)
}

// offerBatches offers 20,000 entries within a second, and returns how many were written.
func offerBatches(t *testing.T, m *Maps) (total int) {
	value := make([]byte, 100)
	for range 100 {
		time.Sleep(10 * time.Millisecond)
		written, err := m.WriteBatch("plain", func(yield func(string, []byte) bool) {
			for i := range 200 {
				if !yield(strconv.Itoa(i), value) {
					return
				}
			}
		})
		if !errors.Is(err, replica.ErrRate) {
			assert.Must(t, err)
		}
		total += written
	}
	return total
}

// Rule W12.
func TestBatchesExceedTheRateOnlyWhileAllMembersKeepUp(t *testing.T) {
	// The first batch starts the clock, and 99 follow.
	const atTheRate = replica.MaxBurst - replica.ReservedBurst + replica.MaxRate*99/100
	synctest.Test(t, func(t *testing.T) {
		m := newStar(t, nil, nil).newMaps(nil)
		assert.Equal(t, "the writes while all keep up", offerBatches(t, m), 20_000)
	})
	synctest.Test(t, func(t *testing.T) {
		s := newStar(t, nil, nil)
		m := s.newMaps(nil)
		m.cluster = stallingStar{s}
		assert.Equal(t, "the writes while one member stalls", offerBatches(t, m), atTheRate)
	})
	synctest.Test(t, func(t *testing.T) {
		m := newStar(t).newMaps(nil)
		m.cfg.Joining = standing(joining.Standing{})
		assert.Equal(t, "the writes before the node has joined", offerBatches(t, m), atTheRate)
	})
}
