package voter

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	maxPending = 2 * wire.MaxLeases // requests that wait for a majority
	// maxBase leaves room for 2^48 entries below 2^53, whatever the wall clock says.
	maxBase = 1<<53 - 1<<48
)

// A service answers requests for leases during one term of Raft's leader, and ends the leases that are not renewed.
type service struct {
	raft  *raft.RawNode
	table *table.Table
	gate  *gate
	wall  func() time.Time

	pending  map[uint64]request // by serial number
	serial   uint64             // the latest; the entries of other terms were all applied before the service began
	watchers *watchers

	// These record what is in the log but not yet applied, so that a slow majority does not cause further entries.
	granting  map[string]string // the holder, by lease
	expiring  map[string]bool
	isOpening bool
}

func newService(node *raft.RawNode, t *table.Table, g *gate, w *watchers, cfg Config) *service {
	return &service{
		raft: node, table: t, gate: g, wall: cfg.Wall, watchers: w,
		pending: map[uint64]request{}, granting: map[string]string{}, expiring: map[string]bool{},
	}
}

func (s *service) handle(r request) {
	switch pause := s.pause(); {
	case len(s.pending) >= maxPending:
		r.decline(wire.Retry, "Raft's leader is overloaded")
	case r.Op == wire.OpStatus:
		// Raft confirms that a majority still follows this leader, without a write.
		s.serial++
		s.pending[s.serial] = r
		s.raft.ReadIndex(binary.BigEndian.AppendUint64(nil, s.serial))
	case r.Op == wire.OpRelease:
		// This needs the log even if the table lacks the holder, because a later leader may have granted the lease.
		s.submit(r, table.Command{Op: table.OpRelease, Lease: r.Lease, Holder: r.Holder})
	case pause != "":
		s.turnAway(r, wire.Paused, pause)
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
		s.turnAway(r, outcome, "")
		return
	}
	if s.submit(r, table.Command{Op: table.OpAcquire, Lease: r.Lease, Holder: r.Holder, Member: r.Member, TTL: r.TTL}) {
		s.granting[r.Lease] = r.Holder
	}
}

func (s *service) turnAway(r request, outcome wire.Outcome, reason string) {
	if r.Op == wire.OpAcquire && r.Watch && outcome != wire.Full {
		s.watchers.add(r.Lease, r.message.From)
	}
	r.decline(outcome, reason)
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

// wake tells the members that wait for a lease if it can be granted.
func (s *service) wake(lease string) {
	if s.table.HolderOf(lease) != "" || s.granting[lease] != "" {
		return
	}
	if _, pause := s.gate.wait(s.table.IsOpen()); pause == "" {
		s.watchers.wake(lease)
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
	s.watchers.prune()
	for lease := range s.watchers.byLease { // a pause may have ended
		s.wake(lease)
	}
}

// abandon tells all that wait to ask the next leader.
func (s *service) abandon() {
	for _, r := range s.pending {
		r.decline(wire.Retry, "Raft's leader has stepped down")
	}
}
