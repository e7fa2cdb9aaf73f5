package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
)

func wantsBatches(query url.Values) bool { return strings.EqualFold(query.Get("watch"), "batches") }

// serveBatches answers with a stream that a client can mirror: a snapshot of a map, and then its
// changes. Only a member that is ready and has found its cluster can vouch for a snapshot.
func (s *Server) serveBatches(w http.ResponseWriter, r *http.Request, m watchable) {
	report := s.bestReport(r)
	if unknown := cmp.Or(s.node.Ready(), report.Why); unknown != nil {
		refuseUnknown(w, "maps", unknown)
		return
	}
	s.serveStream(w, r, "application/jsonl", func(out stream) { watchBatches(r.Context(), out, m) })
}

// A mapBatch is one line of a stream of batches.
type mapBatch = insight.Batch[selkie.Entry]

func watchBatches(ctx context.Context, out stream, m watchable) {
	isSnapshot := true
	sendEach(ctx, out, m.WatchBatches, func(batches []*mapBatch) error {
		for _, batch := range batches {
			if err := sendBatch(out, batch, isSnapshot); err != nil {
				return err
			}
			isSnapshot = false
		}
		return out.flush()
	})
}

// sendBatch writes a batch without flushing it. A shared one is encoded once for all streams. Any
// other may be as large as the map, and is encoded piece by piece.
func sendBatch(out stream, batch *mapBatch, isSnapshot bool) error {
	if !batch.IsShared {
		return writeBatchLine(out, batch.Entries, isSnapshot)
	}
	_, err := out.Write(batch.Encoded(encodeChanges))
	return err
}

func encodeChanges(entries []selkie.Entry) []byte {
	var line bytes.Buffer
	_ = writeBatchLine(&line, entries, false) // Every entry can be encoded, and a buffer cannot fail.
	return line.Bytes()
}

func writeBatchLine(w io.Writer, entries []selkie.Entry, isSnapshot bool) error {
	opening := fmt.Sprintf(`{"snapshot":%t,"entries":[`, isSnapshot)
	return writeEntries(w, opening, entries, "]}\n")
}
