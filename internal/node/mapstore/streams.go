package mapstore

import (
	"context"
	"iter"

	"github.com/selkie-go/selkie/internal/insight"
)

// Watches returns the watches for the streams of the HTTP API. They report one key, or all if only
// is nil.
func (m *Map) Watches(only *string) insight.Watches { return streams{m, only} }

// streams implements [insight.Watches].
type streams struct {
	m    *Map
	only *string
}

// Watch is [Map.Watch] with several batches of entries at a time. The watchers of a whole map share
// them while they keep up.
func (s streams) Watch(ctx context.Context) iter.Seq[[]*insight.Batch] {
	return func(yield func([]*insight.Batch) bool) {
		w := newWatcher(s.only)
		s.m.subscribeWithKeys(w)
		defer s.m.unsubscribe(w)
		s.m.yieldChanges(ctx, w, s.m.takeFew, yield)
	}
}

// fewEntries is how many entries takeFew returns to a watcher that is behind.
const fewEntries = 64

// takeFew is the takeFunc of a watcher that catches up in small steps before it follows the feed. A
// slow reader thus holds no copy of the map, and gets the latest values.
func (m *Map) takeFew(w *watcher) (batches []*insight.Batch, unpublished <-chan struct{}) {
	own := m.take(w, nil, fewEntries)
	wasBehind := w.isBehind
	w.isBehind = len(own) == fewEntries
	if len(own) > 0 || wasBehind {
		batches = []*insight.Batch{{Entries: own, MayContinue: w.isBehind}}
	}
	if w.isBehind || w.only != nil {
		return batches, nil
	}
	shared, unpublished := m.takeShared(w)
	return append(batches, shared...), unpublished
}

// WatchBatches is [Map.WatchBatches] with several batches at a time, and the snapshot by itself.
// The watchers of a whole map share the batches.
func (s streams) WatchBatches(ctx context.Context) iter.Seq[[]*insight.Batch] {
	subscribe := func(w *watcher) []*insight.Batch {
		return []*insight.Batch{{Entries: s.m.subscribeWithSnapshot[insight.Entry](w)}}
	}
	if s.only != nil {
		return s.m.watchFromSnapshot(ctx, s.only, subscribe, s.m.takeOwn)
	}
	return s.m.watchFromSnapshot(ctx, nil, subscribe, s.m.takeShared)
}

// takeOwn is the takeFunc of a watcher that shares nothing. It returns at most one batch.
func (m *Map) takeOwn(w *watcher) ([]*insight.Batch, <-chan struct{}) {
	return ownBatch(m.takeAll[insight.Entry](w)), nil
}
