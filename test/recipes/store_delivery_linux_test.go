package recipes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// measureDelivery reports what watchers add to their server's CPU time for an import. It subtracts
// a second import, which nobody watches.
func measureDelivery(b *testing.B, s store, watchers int, watch func() io.ReadCloser) {
	const keys = 5_000 // Both imports fit into selkie's burst of writes, so neither is paced.
	called := s.processes()[:1]
	streams := make([]io.ReadCloser, watchers)
	for i := range streams {
		streams[i] = watch()
	}
	closeStreams := func() {
		for _, stream := range streams {
			stream.Close()
		}
	}
	watchdog := time.AfterFunc(2*time.Minute, closeStreams) // A missing key then ends in an error.
	defer watchdog.Stop()

	watched := serversCPU(b, called, func() {
		errs := make([]error, watchers)
		var reading sync.WaitGroup
		for i, stream := range streams {
			reading.Go(func() { errs[i] = readKeys(stream, keys) })
		}
		s.importKeys(numberedKeys(0, keys), smallValue())
		reading.Wait()
		assert.Must(b, errors.Join(errs...))
	})
	closeStreams()
	unwatched := serversCPU(b, called, func() { s.importKeys(numberedKeys(keys, keys), smallValue()) })
	reportEach(b, watched-unwatched, keys*watchers, "µs/delivered-key")
}

// readKeys reads a stream of any format until it has had a number of the numberedKeys.
func readKeys(stream io.Reader, want int) error {
	buffer := make([]byte, 64<<10)
	kept := 0 // A read may end within a prefix, so its last bytes are searched again.
	for seen := 0; seen < want; {
		n, err := stream.Read(buffer[kept:])
		text := buffer[:kept+n]
		seen += bytes.Count(text, []byte(keyPrefix))
		if err != nil && seen < want {
			return fmt.Errorf("after %d of %d keys: %w", seen, want, err)
		}
		kept = copy(buffer, text[max(0, len(text)-len(keyPrefix)+1):])
	}
	return nil
}
