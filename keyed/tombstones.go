package keyed

import (
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
)

// This file removes keys. A part with a gap keeps a tombstone for each, so that the key counts as
// absent instead of lost, and so that a copy which returns does not revive it (rule T8).

func plainRemoval(key []byte) store.Change {
	return store.Change{Effect: store.Remove, Entry: store.Entry{Key: key}}
}

// removalOf returns the change that removes a key. It may drop older tombstones to make room. Their
// keys then count as lost again, and so do all keys of a lost copy, which the part then refuses.
func (p *part) removalOf(key []byte, now store.Instant) store.Change {
	if !p.hasGap(now) {
		return plainRemoval(key)
	}
	if p.hasTooManyTombstones() && !p.needsTombstones(now) {
		p.copy.DropTombstones()
		p.commitWhole()
	}
	return store.Change{Effect: store.Put, Entry: store.Entry{Key: key, IsTombstone: true, Expires: p.copy.Gap.Until}}
}

// expire removes a key whose time is over. A doubted one may have been given more time elsewhere,
// so it does not count as settled. A merge needs no tombstone of it: the other side's value then
// returns, as it would have if the key had lasted.
func (p *part) expire(key []byte, now store.Instant) {
	if e, _ := p.copy.Entries.Get(key); e.IsDoubted || (p.needsTombstones(now) && p.hasTooManyTombstones()) {
		p.commit(plainRemoval(key), now)
		return
	}
	p.commit(p.removalOf(key, now), now)
}

// needsTombstones reports whether the part must keep its tombstones, because it could not refuse a
// lost copy instead: that has gone on serving, and has new writes.
func (p *part) needsTombstones(now store.Instant) bool {
	return p.host.mode == merging && p.hasGap(now) && len(p.copy.Gap.Lost.Holders) > 0
}

// hasTooManyTombstones reports whether the host's tombstones take an eighth of its limit, and the
// part has its share of those. A part with fewer would send a snapshot for too little gain. All
// tombstones thus take about a quarter of the limit at most.
func (p *part) hasTooManyTombstones() bool {
	limit := p.host.maxBytes / 8
	return p.host.shares.tombstones.Load() > limit && int64(p.copy.TombstoneBytes()) > limit/plan.Parts
}
