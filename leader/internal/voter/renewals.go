package voter

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// This file renews leases, if possible without a write (rules G14 to G16).

func (s *service) renew(r request) {
	var renewed []uint64
	needsLog := false
	for _, token := range r.Tokens {
		if s.evicted[token] {
			r.evicted = append(r.evicted, token)
			continue
		}
		renewed = append(renewed, token)
		if !s.renewInMemory(token) {
			needsLog = true
		}
	}
	if needsLog {
		s.submit(r, table.Command{Op: table.OpRenew, Tokens: renewed})
		return
	}
	s.read(r)
}

// confirmRenewal answers a renewal in memory, once a majority has confirmed the leader.
func (s *service) confirmRenewal(r request) {
	r.reply(wire.Reply{Outcome: wire.OK, Token: r.token, Lost: r.evicted, Evicted: r.evicted})
}

// renewInMemory notes a renewal, and reports whether it needs no entry in the log.
func (s *service) renewInMemory(token uint64) bool {
	timing, exists := s.table.Timing(token)
	if !exists {
		return false
	}
	s.memory.noteRenewal(token)
	return !s.isEnding(timing.Lease) && s.memory.isCovered(token, timing)
}

// isEnding reports whether the log has an entry that may end a lease, and that is not yet applied.
func (s *service) isEnding(lease string) bool {
	return s.expiring[lease] || s.releasing[claim{lease, s.table.HolderOf(lease)}] > 0
}

// An instant is a reading of both clocks, because the monotonic one may stop while the machine is
// suspended.
type instant struct{ monotonic, wall time.Time }

// A memory tracks the renewals that the leader has accepted without writing them to the Raft log.
type memory struct {
	table *table.Table
	cfg   Config
	began time.Time // began is when the leader began to serve.

	renewed map[uint64]time.Time // renewed has the arrival of each token's latest renewal.
	logged  map[uint64]instant   // logged is when each token's latest entry was proposed. No voter applied it earlier.
	// promised has the longest holder's TTL that this leader has seen enter the log for each token.
	// The table may only assume one, after a snapshot of an older release (rule G17).
	promised map[uint64]time.Duration

	checkpointAt instant // checkpointAt is when the pending checkpoint was proposed, or zero if none is pending.
}

func newMemory(t *table.Table, cfg Config) *memory {
	return &memory{
		table:    t,
		cfg:      cfg,
		began:    cfg.Now(),
		renewed:  map[uint64]time.Time{},
		logged:   map[uint64]instant{},
		promised: map[uint64]time.Duration{},
	}
}

func (m *memory) now() instant { return instant{m.cfg.Now(), m.cfg.Wall()} }

func (m *memory) since(i instant) time.Duration {
	return max(m.cfg.Now().Sub(i.monotonic), m.cfg.Wall().Sub(i.wall))
}

func (m *memory) grant(lease, holder, member string, ttl time.Duration) table.Command {
	c := table.Command{Op: table.OpAcquire, Lease: lease, Holder: holder, Member: member, TTL: ttl}
	if m.cfg.Horizon > ttl {
		c.TTL = m.cfg.Horizon
		c.HolderTTL = ttl
	}
	return c
}

func (m *memory) noteRenewal(token uint64) { m.renewed[token] = m.cfg.Now() }

// renewedAt returns the latest time from which the holder of a token may be counting its TTL.
func (m *memory) renewedAt(token uint64) time.Time {
	if at, ok := m.renewed[token]; ok {
		return at
	}
	return m.began
}

// isCovered reports whether the logged TTL lasts at least one holder's TTL from now, so that any
// next leader honours the lease.
func (m *memory) isCovered(token uint64, timing table.Timing) bool {
	logged, ok := m.logged[token]
	return ok && m.since(logged)+timing.Holder < timing.Logged/4*3
}

// applied records a committed command. granted is zero unless it is a grant, and proposed is zero
// unless a request caused it.
func (m *memory) applied(c table.Command, granted uint64, proposed instant) {
	tokens := c.Tokens
	switch {
	case granted != 0:
		m.noteRenewal(granted)
		m.promised[granted] = max(m.promised[granted], cmp.Or(c.HolderTTL, c.TTL))
		tokens = []uint64{granted}
	case c.Op == table.OpRenew && c.Serial == 0:
		proposed = m.checkpointAt
		m.checkpointAt = instant{}
	}
	for _, token := range tokens {
		if timing, _ := m.table.Timing(token); timing.Holder < timing.Logged && proposed != (instant{}) {
			m.logged[token] = proposed
		}
	}
}

func (m *memory) forget(token uint64) {
	delete(m.renewed, token)
	delete(m.logged, token)
	delete(m.promised, token)
}

// checkpoint renews all leases in one entry as soon as any lease is halfway through its TTL in the
// log.
func (m *memory) checkpoint(propose func(table.Command) bool) {
	for token, logged := range m.logged {
		if timing, _ := m.table.Timing(token); m.checkpointAt == (instant{}) && m.since(logged) > timing.Logged/2 {
			if propose(table.Command{Op: table.OpRenew, Tokens: slices.Sorted(maps.Keys(m.logged))}) {
				m.checkpointAt = m.now()
			}
			return
		}
	}
}
