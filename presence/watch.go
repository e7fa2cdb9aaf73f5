package presence

import (
	"context"
	"iter"
	"slices"
)

// Watch returns the entries in batches, until the context ends or the node is closed. The first
// batch comes at once and has all entries that the table has so far, so call [Table.WaitReady]
// first if it must be complete. Each later batch has the entries that have changed since the one
// before, and is never empty. Batches are sorted as in [Table.All].
//
// An entry is identified by its key and the address of its member. Its value is nil if it was
// deleted, or if its member is no longer active; all entries of that member then come in one batch,
// whose Member is down or has left unless it has restarted. A member can get a new ID and keep its
// entries, so look it up with [selkie.Node.Member] before you send to it.
//
// Watch never delays the table. A slow loop gets larger batches, and misses the changes that were
// undone meanwhile.
func (t *Table) Watch(ctx context.Context) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		w := t.addWatcher()
		defer t.removeWatcher(w)
		for isFirst := true; ctx.Err() == nil && t.ctx.Err() == nil; isFirst = false {
			batch := t.takeBatch(w)
			if (isFirst || len(batch) > 0) && !yield(batch) {
				return
			}
			select {
			case <-w.wake:
			case <-ctx.Done():
			case <-t.ctx.Done():
			}
		}
	}
}

func (t *Table) addWatcher() *watcher {
	w := &watcher{changes: make(map[place]change), wake: make(chan struct{}, 1)}
	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.shares {
		w.noteAll(s)
	}
	t.view.watchers = append(t.view.watchers, w)
	return w
}

func (t *Table) removeWatcher(w *watcher) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.view.watchers = slices.DeleteFunc(t.view.watchers, func(other *watcher) bool { return other == w })
}

func (t *Table) takeBatch(w *watcher) []Entry {
	t.mu.Lock()
	changes := w.changes
	w.changes = make(map[place]change)
	t.mu.Unlock()
	batch := make([]Entry, 0, len(changes))
	for _, c := range changes {
		batch = append(batch, c.Entry)
	}
	return sortEntries(batch)
}
