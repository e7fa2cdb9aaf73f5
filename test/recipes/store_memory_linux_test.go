package recipes

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// BenchmarkWatcherMemory reports the peak of an agent's resident memory beside a map of 6 MB, for
// docs/sizing.md. It measures each of the selkieVariants once, so run it with -benchtime 1x.
func BenchmarkWatcherMemory(b *testing.B) {
	for _, variant := range selkieVariants(b) {
		counts := []int{16, 64}
		if variant.name != "baseline" { // Releases up to 0.8 refuse more.
			counts = append(counts, 240)
		}
		b.Run(variant.name+"/reading", func(b *testing.B) {
			measureReadingWatchers(startWatchedAgent(b, variant), counts)
		})
		b.Run(variant.name+"/stalled", func(b *testing.B) {
			measureStalledWatchers(startWatchedAgent(b, variant), counts)
		})
	}
}

// startWatchedAgent returns an agent with the map, and reports its peaks without watchers.
func startWatchedAgent(b *testing.B, variant selkieVariant) *selkieStore {
	s := startSelkieStore(b, variant, 1)
	reportPeak(s, "empty", func() {})
	fillStore(s, 50_000)
	reportPeak(s, "idle", func() {})
	reportPeak(s, "backup", func() { s.run("", "map", "list", "m", "-o", "jsonl") })
	return s
}

func measureReadingWatchers(s *selkieStore, counts []int) {
	for _, count := range counts {
		reportPeak(s, fmt.Sprint(count, "-at-once"), func() { mirrorAtOnce(s, count) })
	}
	most := counts[len(counts)-1]
	reportPeak(s, fmt.Sprint(most, "-in-turn"), func() {
		for range most {
			assert.Must(s.b, mirrorMap(s))
		}
	})
}

// measureStalledWatchers measures the worst case, in which the agent holds all snapshots at once.
func measureStalledWatchers(s *selkieStore, counts []int) {
	for _, count := range counts {
		reportPeak(s, fmt.Sprint(count, "-stalled"), func() {
			var responses []*http.Response
			for range count {
				response, err := s.open(http.MethodGet, "?watch=batches", "")
				assert.Must(s.b, err)
				s.b.Cleanup(func() { response.Body.Close() })
				responses = append(responses, response) //nolint:bodyclose // The cleanup above closes it.
			}
			for _, response := range responses {
				assert.Equal(s.b, "the snapshot has begun", isStreaming(response), true)
			}
		})
	}
}

// reportPeak restarts the agent, and reports its peak of resident memory after some work.
func reportPeak(s *selkieStore, name string, work func()) {
	s.servers[0].Stop()
	s.servers[0] = s.startAgent(1)
	s.run("", "wait", "--members", "1")
	work()
	time.Sleep(time.Second)
	status := mustRead(s.b, fmt.Sprintf("/proc/%d/status", s.servers[0].Cmd.Process.Pid))
	kiB, err := strconv.ParseFloat(part(s.b, status, `^VmHWM:\s+(\d+)`), 64)
	assert.Must(s.b, err)
	s.b.ReportMetric(kiB/1024, name+"-MiB")
}

func mirrorAtOnce(s *selkieStore, count int) {
	errs := make([]error, count)
	var watchers sync.WaitGroup
	for i := range count {
		watchers.Go(func() { errs[i] = mirrorMap(s) })
	}
	watchers.Wait()
	assert.Must(s.b, errors.Join(errs...))
}

// mirrorMap reads the snapshot of the map, which is one long line, and leaves the stream open.
func mirrorMap(s *selkieStore) error {
	response, err := s.open(http.MethodGet, "?watch=batches", "")
	if err != nil {
		return err
	}
	s.b.Cleanup(func() { response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("a watcher got the status %s", response.Status)
	}
	lines := bufio.NewReaderSize(response.Body, 64<<10)
	for {
		_, err := lines.ReadSlice('\n')
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}
