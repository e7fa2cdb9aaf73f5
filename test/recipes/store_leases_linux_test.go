package recipes

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const (
	heldLeases = 1_000
	defaultTTL = 5 * time.Second
	longestTTL = 30 * time.Second
)

// A leaseStore is a cluster of selkie or etcd that grants leases.
type leaseStore interface {
	processes() []*daemon
	// acquire gets a lease for a holder that has a connection of its own to a server. The numbers
	// of both begin at 1.
	acquire(server, id int, ttl time.Duration) heldLease
}

// A heldLease is to be renewed at an interval.
type heldLease struct {
	interval time.Duration
	renew    func() error // renew fails if the lease has expired meanwhile.
}

func compareLeases(b *testing.B, variants []selkieVariant) {
	b.Run("etcd", func(b *testing.B) { measureLeases(b, startEtcdStore(b), defaultTTL) })

	founded := foundVoters(b, variants[0])
	measure := func(b *testing.B, variant selkieVariant, ttl time.Duration) {
		s := newSelkieStore(b, variant, founded.flags...)
		s.copyData(founded, storeServers)
		s.startAgents(storeServers)
		awaitGrant(s)
		measureLeases(b, s, ttl)
	}
	for _, variant := range variants {
		b.Run(variant.name, func(b *testing.B) { measure(b, variant, defaultTTL) })
	}
	b.Run("selkie-ttl-30s", func(b *testing.B) { measure(b, variants[0], longestTTL) })
}

// foundVoters returns ended voters whose group has sat out its initial wait, so that copies of
// their directories grant leases at once.
func foundVoters(b *testing.B, variant selkieVariant) *selkieStore {
	s := newSelkieStore(b, variant, "--voters", "n1,n2,n3")
	s.startAgents(storeServers)
	awaitGrant(s)
	for _, server := range s.servers {
		server.Kill()
	}
	return s
}

// awaitGrant waits until the voters grant a lease, which is none of the measured ones.
func awaitGrant(s *selkieStore) {
	agenttest.Eventually(s.b, time.Minute, func() error {
		_, err := s.requestLease(s.client, 1, 0, defaultTTL)
		return err
	})
}

// measureLeases reports the CPU time that held leases cost. The holders are spread over all
// servers, so it does not matter which of those leads. Their renewals are spread evenly in time.
func measureLeases(b *testing.B, s leaseStore, ttl time.Duration) {
	ctx, stop := context.WithCancelCause(b.Context())
	var holders sync.WaitGroup
	defer holders.Wait()
	defer stop(nil)
	var renewals atomic.Int64
	began := time.Now()
	var interval time.Duration
	for id := 1; id <= heldLeases; id++ {
		lease := s.acquire(1+id%storeServers, id, ttl)
		interval = lease.interval
		phase := began.Add(-interval * time.Duration(id) / heldLeases)
		holders.Go(func() {
			if err := lease.hold(ctx, phase, &renewals); err != nil {
				stop(err)
			}
		})
	}
	time.Sleep(interval) // The first renewal is not yet on schedule.

	const window = 6 * time.Second
	cpuBefore := totalCPU(b, s.processes())
	renewals.Store(0)
	time.Sleep(window)
	cpu := totalCPU(b, s.processes()) - cpuBefore
	count := int(renewals.Load())
	assert.Must(b, context.Cause(ctx))
	b.ReportMetric(cpu.Seconds()/window.Seconds(), "cores")
	b.ReportMetric(float64(count)/window.Seconds(), "renewals/s")
	reportEach(b, cpu, count, "µs/renewal")
	_, rss := usageOf(b, s.processes()[0])
	b.ReportMetric(rss, "resident-MB")
}

// hold renews the lease until ctx ends, at whole intervals after a time in the past.
func (l heldLease) hold(ctx context.Context, phase time.Time, renewals *atomic.Int64) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(l.interval - time.Since(phase)%l.interval):
		}
		if err := l.renew(); err != nil {
			return err
		}
		renewals.Add(1)
	}
}
