package keyed

import (
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
)

// This file has what a cache does differently: it evicts, and its reads wait for no second copy.

// isCacheRead reports whether a call is answered from this copy alone. Waiting for the followers
// would let one silent host stall the reads of all parts whose second copy it has.
func (p *part) isCacheRead(c *pendingCall) bool {
	return p.host.mode == evicting && (c.op == opGet || c.op == opKeys)
}

// trim evicts until a cache is no longer well above its limit. It visits each part at most once,
// from a given one on, and returns where to go on. Beginning at the same part each time would give
// the keys of the first parts less time to be used than the others.
func (h *host) trim(first int, now store.Instant) (next int) {
	next = first
	for range plan.Parts {
		if h.mode != evicting || !h.isOverfull() {
			break
		}
		h.parts[next].trim(now)
		next = (next + 1) % plan.Parts
	}
	return next
}

func (p *part) trim(now store.Instant) {
	p.mu.Lock()
	defer p.unlock()
	if p.role == serving && p.runner == nil && !p.isBacklogged() {
		p.evict(max(p.copy.Entries.Bytes()/16, 1), nil, now)
	}
}

// evict removes up to some bytes of keys that have not been used since the last eviction has passed
// them. A part with large values often has no such key, and then leaves the work to other parts.
// It takes used keys only when writes have outrun that by half of the limit.
func (p *part) evict(bytes int, spared []byte, now store.Instant) {
	victims := p.copy.Entries.Victims(bytes, spared)
	if len(victims) == 0 && p.host.bytes.Load()-p.host.maxBytes > p.host.maxBytes/2 {
		victims = p.copy.Entries.Victims(bytes, spared)
	}
	for _, key := range victims {
		p.commit(plainRemoval(key), now)
	}
}
