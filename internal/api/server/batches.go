package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/selkie-go/selkie"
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

func watchBatches(ctx context.Context, out stream, m watchable) {
	isSnapshot := true
	sendEach(ctx, out, m.WatchBatches, func(batch []selkie.Entry) error {
		err := sendBatch(out, batch, isSnapshot)
		isSnapshot = false
		return err
	})
}

func sendBatch(out stream, batch []selkie.Entry, isSnapshot bool) error {
	opening := fmt.Sprintf(`{"snapshot":%t,"entries":[`, isSnapshot)
	if err := writeEntries(out, opening, batch, "]}\n"); err != nil {
		return err
	}
	return out.flush()
}
