package recipes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// BenchmarkWatcherMemory reports the peak of an agent's resident memory beside a map of 6 MB, for
// docs/sizing.md. It measures each of the selkieVariants once, so run it with -benchtime 1x.
func BenchmarkWatcherMemory(b *testing.B) {
	counts := []int{16, 64, 240}
	for _, variant := range selkieVariants(b) {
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
	// The buffers of a TCP connection could take much of a stalled watcher's snapshot.
	socket := filepath.Join(s.runtimeDir(1), "selkie", "7946.sock")
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	s.client = &http.Client{Transport: &http.Transport{DialContext: dial}}
	b.Cleanup(s.client.CloseIdleConnections)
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
			var streams []*bufio.Reader
			for range count {
				streams = append(streams, bufio.NewReader(s.watch()))
			}
			for _, stream := range streams {
				assert.Must(s.b, awaitSnapshot(stream))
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

// mirrorMap reads the snapshot of the map, and leaves the stream open.
func mirrorMap(s *selkieStore) error {
	stream, err := s.open(http.MethodGet, "?watch=batches", "")
	if err != nil {
		return err
	}
	s.b.Cleanup(func() { stream.Close() })
	return readSnapshot(bufio.NewReaderSize(stream, 64<<10))
}

// awaitSnapshot returns when the snapshot has begun. It skips the empty lines that keep a stream
// alive until then.
func awaitSnapshot(stream *bufio.Reader) error {
	for {
		first, err := stream.ReadByte()
		if err != nil || first != '\n' {
			return err
		}
	}
}

// readSnapshot reads to the end of the snapshot, which is one long line.
func readSnapshot(stream *bufio.Reader) error {
	if err := awaitSnapshot(stream); err != nil {
		return err
	}
	for {
		_, err := stream.ReadSlice('\n')
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

func TestAnEmptyLineIsNotTakenForASnapshot(t *testing.T) {
	snapshot := `{"snapshot":true,"entries":[` + strings.Repeat(" ", 10_000) + "]}\n"
	stream := bufio.NewReader(strings.NewReader("\n\n" + snapshot + "a change\n"))
	assert.Must(t, readSnapshot(stream))
	rest, err := io.ReadAll(stream)
	assert.Must(t, err)
	assert.Equal(t, "the rest of the stream", string(rest), "a change\n")
}
