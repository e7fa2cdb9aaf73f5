package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"iter"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/mapstream"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/replica"
)

// maxHeldBytes limits the changed entries that wait in memory for the end of their snapshot.
const maxHeldBytes = 1 << 20

// longStall is the total wait for the output after which a broken stream may be the command's own
// fault. It is half of the minute after which an agent, or nginx, gives up a blocked write.
const longStall = 30 * time.Second

var (
	errMissedTooMuch = errors.New("the missed changes are too large to hold back")
	errUnwanted      = errors.New("the caller wants no more entries")
)

// splitBatches returns the stream of batches of a map in small parts, because a whole batch takes
// about eight times its size in memory. No part is a snapshot. Instead, the printed keys that the
// agent's snapshot lacks come first, as deletions. The caller keeps printed up to date.
//
// A slow caller stalls the connection until the agent closes it. The stream then goes on with what
// a new snapshot adds, because reading ahead would take memory in proportion to the map.
func splitBatches(ctx context.Context, r *remote, name string, printed mapDigest) iter.Seq2[client.Batch, error] {
	path := api.MapPath(name) + "?watch=batches"
	return func(yield func(client.Batch, error) bool) {
		var err error
		for {
			s := &batchSplitter{printed: printed, yield: yield, holdsBack: len(printed) > 0}
			end := s.watch(ctx, r, path)
			if err == nil || s.wasAnswered { // If the agent is really gone, the earlier break says so.
				err = end
			}
			if s.stalled < longStall || !errors.Is(end, io.ErrUnexpectedEOF) {
				break
			}
		}
		if !errors.Is(err, errUnwanted) {
			yield(client.Batch{}, err)
		}
	}
}

// A batchSplitter passes the entries of a stream of batches on while they arrive.
type batchSplitter struct {
	printed mapDigest
	yield   func(client.Batch, error) bool
	// holdsBack lets the changes in a snapshot wait for the deletions, which only its end reveals.
	holdsBack bool

	wasAnswered bool          // The agent has begun a stream.
	stalled     time.Duration // The calls of yield have taken this long in total.
}

// watch requests the stream at a path, and returns the error that has ended it.
func (s *batchSplitter) watch(ctx context.Context, r *remote, path string) error {
	err := r.Call(ctx, http.MethodGet, path, nil, api.BodyReader(s.read))
	if errors.Is(err, errMissedTooMuch) {
		// The deletions are printed, so the entries of a second snapshot need not wait.
		s.holdsBack = false
		err = r.Call(ctx, http.MethodGet, path, nil, api.BodyReader(s.read))
	}
	return err
}

// read returns the error that has ended the stream.
func (s *batchSplitter) read(body io.Reader) error {
	s.wasAnswered = true
	batches := mapstream.NewReader(body)
	err := s.readSnapshot(batches)
	for err == nil {
		err = batches.Next(func(e client.Entry) error { return s.send(e) })
	}
	return err
}

func (s *batchSplitter) readSnapshot(batches *mapstream.Reader) error {
	absent := maps.Clone(s.printed)
	var held []client.Entry
	missedBytes := 0
	err := batches.Next(func(e client.Entry) error {
		key := exactKey(e)
		delete(absent, key)
		if s.printed[key] == sha256.Sum256(e.Value) {
			return nil
		}
		if !s.holdsBack {
			return s.send(e)
		}
		missedBytes += len(key) + len(e.Value) + replica.Overhead
		if missedBytes <= maxHeldBytes {
			held = append(held, e)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(absent)) {
		if err := s.send(describe.Entry(selkie.Entry{Key: key})); err != nil {
			return err
		}
	}
	if missedBytes > maxHeldBytes {
		return errMissedTooMuch
	}
	return s.send(held...) // Even an empty part tells the caller that the stream works.
}

func (s *batchSplitter) send(entries ...client.Entry) error {
	began := time.Now()
	wantsMore := s.yield(client.Batch{Entries: entries}, nil)
	s.stalled += time.Since(began)
	if !wantsMore {
		return errUnwanted
	}
	return nil
}
