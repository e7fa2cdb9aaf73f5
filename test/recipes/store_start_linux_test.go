package recipes

import (
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const largeMapKeys = 340_000

// compareStarts measures the start of a single agent. Each gets a copy of the same directory.
func compareStarts(b *testing.B, variants []selkieVariant) {
	filled := fillLargeMap(b, variants[0])
	for _, variant := range variants {
		b.Run(variant.name, func(b *testing.B) {
			s := newSelkieStore(b, variant)
			s.copyData(filled, 1)
			began := time.Now()
			s.startAgents(1)
			b.ReportMetric(time.Since(began).Seconds(), "start-s")
			time.Sleep(time.Second) // The agent may still be collecting the garbage of its start.
			cpu, rss := usageOf(b, s.servers[0])
			b.ReportMetric(cpu.Seconds(), "CPU-s")
			b.ReportMetric(rss, "resident-MB")
			assert.Must(b, listsLargeMap(s))
		})
	}
}

// fillLargeMap returns a store whose agents have left, and whose first directory has the map.
// Several agents share the import, because each has its own limit on the rate of writes.
func fillLargeMap(b *testing.B, variant selkieVariant) *selkieStore {
	const (
		agents = 4
		share  = largeMapKeys / agents
	)
	s := startSelkieStore(b, variant, agents)
	errs := make([]error, agents)
	var imports sync.WaitGroup
	for i := range agents {
		export := exportOf(numberedKeys(i*share, share), smallValue())
		imports.Go(func() { _, errs[i] = s.try(1+i, export, "map", "import", "m") })
	}
	imports.Wait()
	assert.Must(b, errors.Join(errs...))
	agenttest.Eventually(b, 2*time.Minute, func() error { return listsLargeMap(s) })
	for i := agents - 1; i >= 0; i-- {
		s.servers[i].Stop()
	}
	return s
}

// listsLargeMap returns an error unless the first agent has all keys.
func listsLargeMap(s *selkieStore) error {
	listing, err := s.open(http.MethodGet, "", "")
	if err != nil {
		return err
	}
	defer listing.Close()
	return readKeys(listing, largeMapKeys)
}
