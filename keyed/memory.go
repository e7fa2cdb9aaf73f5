package keyed

import "sync/atomic"

// This file counts the memory of a host's parts, and keeps their stored answers within a limit.

// A usage is the memory of one part, in bytes.
type usage struct {
	entries    int // It includes the snapshots that are arriving, and counts against Config.MaxBytes.
	answers    int
	tombstones int // These are among the entries.
}

// shares are the totals of a host for the kinds of memory that must not crowd out its keys.
type shares struct {
	answers, tombstones atomic.Int64
}

// droppedAnswer is what the repetition of a call gets once its answer has been dropped. It must be
// no longer than store.SmallAnswer.
var droppedAnswer = refusal(statusUndecided, "its answer is no longer kept")

// maxAnswerBytes limits the stored answers of a host. The upper bound keeps them within a snapshot.
func (r *rules) maxAnswerBytes() int64 { return min(max(r.maxBytes/4, 1<<20), maxPartBytes/4) }

// count brings the host's totals up to date. A part whose answers take the host beyond their limit
// drops its oldest, because those are the least likely to be asked for.
func (p *part) count() {
	h := p.host
	if growth := int64(p.copy.AnswerBytes() - p.counted.answers); growth > 0 {
		if excess := h.shares.answers.Load() + growth - h.maxAnswerBytes(); excess > 0 {
			p.copy.Receipts.DropAnswers(int(excess), droppedAnswer)
		}
	}
	recount(&h.shares.answers, &p.counted.answers, p.copy.AnswerBytes())
	recount(&h.shares.tombstones, &p.counted.tombstones, p.copy.TombstoneBytes())
	recount(&h.bytes, &p.counted.entries, p.copy.Bytes()+len(p.staged)+p.orphan.bytes()+len(p.offer.snapshot))
}

// recount leaves a total alone unless it changes, because all parts share it.
func recount(total *atomic.Int64, counted *int, size int) {
	if size != *counted {
		total.Add(int64(size - *counted))
		*counted = size
	}
}
