package server

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"strings"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/replica"
)

// postBatch writes a list of entries. Each of its answers says how many were applied, by which a
// client also tells a refusal from that of an agent without this route.
func (s *Server) postBatch(w http.ResponseWriter, r *http.Request) {
	var result api.BatchResult
	req, err := readBatch(w, r)
	if err == nil {
		result.Applied, err = s.writeBatch(r.Context(), r.PathValue("map"), req)
	}
	noteApplied(r.Context(), result.Applied)
	if err != nil {
		failure := failureOf(err)
		failure.Applied = &result.Applied
		refuseWith(w, StatusOf(err), failure)
		return
	}
	result.Synced = req.Sync
	Answer(w, result)
}

// readBatch returns a batch whose entries are all valid.
func readBatch(w http.ResponseWriter, r *http.Request) (req api.BatchRequest, err error) {
	if err := checkWriteHeaders(r); err != nil {
		return req, invalid(err)
	}
	if err := checkBody(w, r, api.MaxBatchBytes, decodeInto(r, &req)); err != nil {
		return req, err
	}
	for i, e := range req.Entries {
		const tooLarge = "entries[%d]: the %s has %d bytes, and at most %d are allowed"
		switch {
		case len(e.Key) > replica.MaxName:
			return req, WithStatus(http.StatusRequestEntityTooLarge, tooLarge, i, "key", len(e.Key), replica.MaxName)
		case len(e.Value) > replica.MaxValue && !e.Deleted:
			return req, WithStatus(http.StatusRequestEntityTooLarge, tooLarge, i, "value", len(e.Value), replica.MaxValue)
		}
	}
	return req, nil
}

func (s *Server) writeBatch(ctx context.Context, name string, req api.BatchRequest) (applied int, err error) {
	ctx, end, err := s.beginWrite(ctx, req.Sync, req.TimeoutSeconds)
	if err != nil {
		return 0, err
	}
	defer end()
	name = strings.Clone(name) // The entries would otherwise keep the whole request line.
	applied, err = s.insight.WriteBatch(name, keysAndValues(req.Entries))
	if err != nil {
		return applied, s.refuseRest(ctx, applied, err)
	}
	return applied, s.awaitWrites(ctx, req.Sync)
}

// keysAndValues returns the key of each write with a copy of its value, or with nil for a deletion.
func keysAndValues(writes []api.WriteRequest) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, w := range writes {
			var value []byte
			if !w.Deleted {
				value = append([]byte{}, w.Value...)
			}
			if !yield(w.Key, value) {
				return
			}
		}
	}
}

// refuseRest returns the error for a batch of which only some entries were applied. A client
// resumes after these, so they must be kept first.
func (s *Server) refuseRest(ctx context.Context, applied int, refusal error) error {
	if applied == 0 {
		return refusal
	}
	return cmp.Or(s.awaitWrites(ctx, false), refusal)
}
