package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/escape"
)

// serveBatches answers with a stream that a client can mirror: a snapshot of a map, and then its
// changes. Only a member that is ready and has found its cluster can vouch for a snapshot.
func (s *Server) serveBatches(w http.ResponseWriter, r *http.Request, m watchable) {
	report := s.bestReport(r)
	if unknown := cmp.Or(s.node.Ready(), report.Why); unknown != nil {
		refuseUnknown(w, "maps", unknown)
		return
	}
	s.serveStream(w, "application/jsonl", func(out stream) { watchBatches(r.Context(), out, m) })
}

func watchBatches(ctx context.Context, out stream, m watchable) {
	isSnapshot := true
	sendEach(ctx, out, m.WatchBatches, func(batch []selkie.Entry) error {
		err := sendBatch(out, batch, isSnapshot)
		isSnapshot = false
		return err
	})
}

// sendBatch writes the line of a batch one entry at a time, because a snapshot can be large.
func sendBatch(out stream, batch []selkie.Entry, isSnapshot bool) error {
	_, err := fmt.Fprintf(out, `{"snapshot":%t,"entries":[`, isSnapshot)
	for i := 0; i < len(batch) && err == nil; i++ {
		err = writeElement(out, describe.Entry(batch[i]), i == 0)
	}
	if err != nil {
		return err
	}
	return out.sendLine([]byte("]}"))
}

func writeElement(w io.Writer, element any, isFirst bool) error {
	text, err := escape.Marshal(element)
	if err != nil {
		return err
	}
	if !isFirst {
		text = append([]byte(","), text...)
	}
	_, err = w.Write(text)
	return err
}
