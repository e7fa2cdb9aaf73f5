package replication

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

// A lossyPath delays each question about a member's uptime in turn, and has a round-trip estimate
// that loss has inflated.
type lossyPath struct {
	Cluster
	started time.Time
	delays  []time.Duration
}

func (p *lossyPath) Call(context.Context, swim.ID, []byte, int) ([]byte, error) {
	time.Sleep(p.delays[0])
	p.delays = p.delays[1:]
	return binary.BigEndian.AppendUint64(nil, uint64(time.Since(p.started))), nil
}

func (p *lossyPath) RetryAfter(swim.ID) time.Duration { return 4 * time.Second }

func TestPacketLossDoesNotMakeAMemberSeemMuchOlder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := &lossyPath{started: time.Now(), delays: []time.Duration{3 * time.Second, 2 * time.Second, 40 * time.Millisecond}}
		s := starts{cluster: path, quick: 250 * time.Millisecond, known: map[swim.ID]time.Time{}}
		started, err := s.of(t.Context(), swim.ID{})
		assert.Must(t, err)
		assert.AtMost(t, "the error of the start time", path.started.Sub(started), time.Second)
	})
}
