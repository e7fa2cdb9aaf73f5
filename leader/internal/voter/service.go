package voter

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	maxPending = 2 * wire.MaxLeases // requests that wait for a majority
	maxParked  = 4 * wire.MaxLeases // requests that wait for a lease
	// maxBase leaves room for 2^48 entries below 2^53, whatever the wall clock says.
	maxBase = 1<<53 - 1<<48
)

// A service answers requests for leases during one term of Raft's leader, and ends the leases that are not renewed.
type service struct {
	raft  *raft.RawNode
	table *table.Table
	gate  *gate
	wall  func() time.Time

	pending map[uint64]request // by serial number
	serial  uint64             // the latest; the entries of other terms were all applied before the service began
	parked  map[string][]parked
	waiters int // the number of parked requests

	// These record what is in the log but not yet applied, so that a slow majority does not cause further entries.
	granting  map[string]string // the holder, by lease
	expiring  map[string]bool
	isOpening bool
}

type parked struct {
	request
	until time.Time
}

func newService(node *raft.RawNode, t *table.Table, g *gate, cfg Config) *service {
	return &service{
		raft: node, table: t, gate: g, wall: cfg.Wall,
		pending: map[uint64]request{}, parked: map[string][]parked{}, granting: map[string]string{}, expiring: map[string]bool{},
	}
}

func (s *service) handle(r request) {
	switch pause := s.pause(); {
	case r.Op == wire.OpAwait:
		s.park(r)
	case len(s.pending) >= maxPending:
		r.decline(wire.Retry, "Raft's leader is overloaded")
	case r.Op == wire.OpStatus:
		// Raft confirms that a majority still follows this leader, without a write.
		s.serial++
		s.pending[s.serial] = r
		s.raft.ReadIndex(binary.BigEndian.AppendUint64(nil, s.serial))
	case r.Op == wire.OpRelease:
		s.release(r)
	case pause != "":
		r.decline(wire.Paused, pause)
	case r.Op == wire.OpRenew:
		s.submit(r, table.Command{Op: table.OpRenew, Tokens: r.Tokens})
	default:
		s.acquire(r)
	}
}

// pause returns why nothing is granted or renewed at the moment, or the empty string.
func (s *service) pause() string {
	left, reason := s.gate.wait(s.table.IsOpen())
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("%s, which takes another %v", reason, max(time.Second, left.Round(time.Second)))
}

func (s *service) acquire(r request) {
	outcome := s.table.Admit(r.Lease, r.Holder)
	if holder, ok := s.granting[r.Lease]; ok && holder != r.Holder {
		outcome = wire.Held
	}
	if outcome != wire.OK {
		r.reply(wire.Reply{Outcome: outcome})
		return
	}
	if s.submit(r, table.Command{Op: table.OpAcquire, Lease: r.Lease, Holder: r.Holder, Member: r.Member, TTL: r.TTL}) {
		s.granting[r.Lease] = r.Holder
	}
}

func (s *service) release(r request) {
	if s.table.HolderOf(r.Lease) != r.Holder && s.granting[r.Lease] != r.Holder {
		r.reply(wire.Reply{Outcome: wire.OK})
		return
	}
	s.submit(r, table.Command{Op: table.OpRelease, Lease: r.Lease, Holder: r.Holder})
}

// submit proposes a command whose result answers a request, and reports whether Raft took it.
func (s *service) submit(r request, c table.Command) bool {
	s.serial++
	c.Serial = s.serial
	if !s.propose(c) {
		r.decline(wire.Retry, "Raft's leader is changing or overloaded")
		return false
	}
	s.pending[c.Serial] = r
	return true
}

func (s *service) propose(c table.Command) bool { return s.raft.Propose(wire.Encode(c)) == nil }

// applied passes on the result of a command.
func (s *service) applied(c table.Command, reply wire.Reply) {
	if r, ok := s.pending[c.Serial]; ok {
		delete(s.pending, c.Serial)
		r.reply(reply)
	}
	switch c.Op {
	case table.OpAcquire:
		delete(s.granting, c.Lease)
	case table.OpExpire:
		delete(s.expiring, c.Lease)
	}
	s.wake(c.Lease)
}

// answerReads answers the requests for a status that a majority has confirmed. The leader applies entries as soon as
// they are committed, so its table has everything that any holder has been told.
func (s *service) answerReads(reads []raft.ReadState, status func() wire.Status) {
	if len(reads) == 0 {
		return
	}
	reply := wire.Reply{Outcome: wire.OK, Status: status()}
	for _, read := range reads {
		serial := binary.BigEndian.Uint64(read.RequestCtx)
		if r, ok := s.pending[serial]; ok {
			delete(s.pending, serial)
			r.reply(reply)
		}
	}
}

// park keeps a request until its lease is free, so that contenders need not poll. It never grants the lease: the
// contender may have died meanwhile, and would count the TTL from when it sent the request.
func (s *service) park(r request) {
	if s.waiters >= maxParked {
		r.decline(wire.Retry, "too many contenders are waiting")
		return
	}
	s.waiters++
	s.parked[r.Lease] = append(s.parked[r.Lease], parked{r, time.Now().Add(wire.AwaitLimit)})
	s.wake(r.Lease)
}

// wake answers all that wait for a lease if it is free, and otherwise those whose time is up.
func (s *service) wake(lease string) {
	waiting := s.parked[lease]
	if len(waiting) == 0 {
		return
	}
	_, pause := s.gate.wait(s.table.IsOpen())
	outcome, count, now := wire.OK, len(waiting), time.Now()
	if s.table.HolderOf(lease) != "" || s.granting[lease] != "" || pause != "" {
		outcome = wire.Held
		if first := slices.IndexFunc(waiting, func(p parked) bool { return now.Before(p.until) }); first >= 0 {
			count = first
		}
	}
	for _, p := range waiting[:count] {
		p.reply(wire.Reply{Outcome: outcome})
	}
	s.waiters -= count
	s.parked[lease] = waiting[count:]
	if count == len(waiting) {
		delete(s.parked, lease)
	}
}

func (s *service) tick() {
	if left, _ := s.gate.wait(false); left == 0 && !s.table.IsOpen() && !s.isOpening {
		base := min(max(1, s.wall().UnixMicro()), maxBase)
		s.isOpening = s.propose(table.Command{Op: table.OpOpen, Base: uint64(base)})
	}
	// Only time ends a lease. A holder that gossip reports down may be running behind a firewall.
	for expiry := range s.table.Expiries(s.gate.now()) {
		if !s.expiring[expiry.Lease] && s.propose(expiry) {
			s.expiring[expiry.Lease] = true
		}
	}
	for lease := range s.parked {
		s.wake(lease)
	}
}

// abandon tells all that wait to ask the next leader.
func (s *service) abandon() {
	const reason = "Raft's leader has stepped down"
	for _, r := range s.pending {
		r.decline(wire.Retry, reason)
	}
	for _, waiting := range s.parked {
		for _, p := range waiting {
			p.decline(wire.Retry, reason)
		}
	}
}
