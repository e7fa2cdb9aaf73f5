package presence

import (
	"context"
	"time"
)

// A cursor says which changes of a member a reader has.
type cursor struct {
	position
	// copyStart is the member's version when the reader began its copy. Earlier deletions do not
	// concern the reader.
	copyStart uint64
}

// maxEarly limits the broadcasts buffered per member during a fetch. Beyond it, the oldest are
// dropped and fetched instead.
const maxEarly = 256

// A replica is our copy of the entries of another member.
type replica struct {
	share
	cursor
	isCopying  bool  // Records that the current copy has not confirmed may be left.
	incomplete error // The error says why entries may be missing, and is otherwise nil.

	stopFetch context.CancelFunc // The function is nil unless a fetch is running.
	early     []delta            // These broadcasts came during the fetch, and left a gap after the cursor.

	behindSince time.Time // Another member has known of later changes since then. Progress resets the time.
	downSince   time.Time
}

// canTake reports whether a broadcast leaves no gap after the cursor. A full copy must first have
// reached copyStart, because a late broadcast could bring an entry whose deletion the copy omits.
func (r *replica) canTake(d delta) bool {
	return d.process == r.process && d.after <= r.version && r.version >= r.copyStart
}

// apply applies a delta that leaves no gap after the cursor. A delta contains only records that
// were current at its last version, so overlapping earlier deltas undoes nothing.
func (r *replica) apply(v *view, d delta) {
	if d.through <= r.version {
		return
	}
	for _, c := range d.changes {
		v.put(&r.share, &record{key: c.key, value: c.value, version: d.through})
	}
	r.version = d.through
	r.behindSince = time.Time{}
}

// beginCopy prepares for a copy of all entries. The old entries of the same process stay until the
// copy ends, so that readers do not see them vanish and return.
func (r *replica) beginCopy(v *view, first delta) {
	if first.process != r.process {
		v.clear(&r.share)
	}
	for _, old := range r.entries {
		old.version = 0
	}
	r.cursor = cursor{position{process: first.process}, first.latest}
	r.isCopying = true
}

// finish makes a caught-up replica visible to readers. After a full copy, it first deletes the
// entries that the copy lacked.
func (r *replica) finish(v *view) {
	if r.isCopying {
		for key, old := range r.entries {
			if old.version == 0 {
				v.put(&r.share, &record{key: key})
			}
		}
	}
	r.isCopying = false
	r.incomplete = nil
	r.behindSince = time.Time{}
	v.show(&r.share, true)
}

// hear marks the replica as behind if a peer reports a later version, or a different process, for
// its member.
func (r *replica) hear(at position) {
	isBehind := at.process != r.process || at.version > r.version
	if isBehind && r.behindSince.IsZero() {
		r.behindSince = time.Now()
	}
}

// postpone keeps a broadcast until the running fetch has closed the gap before it.
func (r *replica) postpone(d delta) {
	if len(r.early) == maxEarly {
		r.early = r.early[1:]
	}
	r.early = append(r.early, d)
}

// endFetch ends the running fetch, if there is one, and returns the broadcasts that have waited for
// it.
func (r *replica) endFetch() []delta {
	if r.stopFetch != nil {
		r.stopFetch()
	}
	early := r.early
	r.stopFetch = nil
	r.early = nil
	return early
}
