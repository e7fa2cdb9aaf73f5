package voter

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/raftwire"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	heartbeatTicks = 3
	electionTicks  = 10 // Raft draws each election timeout from between electionTicks and twice as many.
	// A snapshot is taken when the log exceeds both minLogBytes and four times the size of the
	// previous snapshot.
	minLogBytes = 16 << 10
)

// A replica is a voter's copy of one group: Raft, and the table that its log builds.
type replica struct {
	cfg    Config
	self   store.Identity
	store  *store.Store
	outbox *outbox
	gate   *gate

	raft    *raft.RawNode
	table   *table.Table
	conf    *pb.ConfState
	applied uint64
	tie     tieBreaker

	logBytes, snapshotBytes int

	// These fields are set while the replica leads, from when it has applied all entries of earlier
	// terms.
	service    *service
	succession *succession
	servedTerm uint64
}

// foundingSnapshot returns the initial snapshot of a new group, or nil if seats lists no voters.
func foundingSnapshot(seats []wire.Seat) *pb.Snapshot {
	if len(seats) == 0 {
		return nil
	}
	conf := &pb.ConfState{}
	for _, seat := range seats {
		conf.Voters = append(conf.Voters, uint64(seat.ID))
	}
	metadata := &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: conf}
	return &pb.Snapshot{Data: table.New(seats).Snapshot(), Metadata: metadata}
}

func newReplica(cfg Config, s *store.Store, out *outbox) (*replica, error) {
	r := &replica{cfg: cfg, self: s.Identity(), store: s, outbox: out, table: table.New(nil), conf: &pb.ConfState{}}
	r.gate = newGate(r.self.Group, cfg.Now)
	snapshot, err := s.Log().Snapshot()
	if err != nil {
		return nil, err
	}
	if err := r.restore(snapshot); err != nil {
		return nil, err
	}
	r.raft, err = raft.NewRawNode(&raft.Config{
		ID:                        uint64(r.self.ID),
		Storage:                   s.Log(),
		Applied:                   r.applied,
		HeartbeatTick:             heartbeatTicks,
		ElectionTick:              electionTicks,
		MaxSizePerMsg:             raftwire.MaxEntryBytes,
		MaxInflightMsgs:           maxPending,
		MaxInflightBytes:          4 * batchBytes,
		MaxUncommittedEntriesSize: 16 * batchBytes,
		CheckQuorum:               true,
		PreVote:                   true,
		StepDownOnRemoval:         true,
		DisableProposalForwarding: true,
		Logger:                    &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// leads reports whether the replica exists and serves requests.
func (r *replica) leads() bool { return r != nil && r.service != nil }

// epoch returns the log index of the latest change of the voters. The replica may be nil.
func (r *replica) epoch() uint64 {
	if r == nil {
		return 0
	}
	return r.table.Epoch()
}

// abandon stops serving as leader, and tells the senders of pending requests to retry. The replica
// may be nil.
func (r *replica) abandon() {
	if r.leads() {
		r.service.abandon()
		r.service = nil
		r.succession = nil
		r.servedTerm = 0
		r.cfg.Logger.Info("this member is no longer Raft's leader")
	}
}

func (r *replica) describe(tag *wire.Tag) {
	tag.Term = r.servedTerm
	if r.leads() {
		r.service.describe(tag)
	}
	if slices.Contains(r.conf.Voters, uint64(r.self.ID)) {
		tag.Seats = r.table.Seats(r.conf.Voters)
		tag.Epoch = r.table.Epoch()
	}
}

func (r *replica) tick(view *roster.View) {
	r.gate.observe(view)
	// A voter that was replaced while it was away never hears of that from Raft, and would campaign
	// forever.
	if r.raft.BasicStatus().Lead == raft.None && view.Group == r.self.Group && view.HasLeader() && !view.IsSeated(r.self.ID) {
		return
	}
	r.raft.Tick()
	if r.raft.BasicStatus().RaftState == raft.StateFollower && slices.Equal(r.conf.Voters, []uint64{uint64(r.self.ID)}) {
		_ = r.raft.Campaign() // A single voter need not wait for others.
	}
	if r.tie.tick(r.raft.BasicStatus(), len(r.conf.Voters)) {
		_ = r.raft.Campaign()
	}
	r.checkLeadership()
	if r.leads() {
		r.service.tick()
		r.succession.tick(view, r.conf, r.table.Seats(r.conf.Voters), r.table.Epoch())
	}
}

func (r *replica) step(m *pb.Message) error {
	if m.GetType() == pb.MsgHeartbeat && m.GetTerm() >= r.raft.BasicStatus().GetTerm() {
		// A heartbeat commits only entries that this voter has confirmed, which it does once they
		// are on its disk.
		if last, err := r.store.Log().LastIndex(); err == nil && m.GetCommit() > last {
			return fmt.Errorf("%w: it has confirmed entry %d, but its log ends at %d", errCopied, m.GetCommit(), last)
		}
	}
	_ = r.raft.Step(m) // Raft refuses replies from former voters, which is harmless.
	r.tie.observe(m)
	r.checkLeadership()
	if r.leads() && (m.GetType() == pb.MsgHeartbeatResp || m.GetType() == pb.MsgAppResp) {
		r.succession.hear(wire.VoterID(m.GetFrom()))
	}
	return nil
}

// checkLeadership stops serving lease requests as soon as Raft has stepped down.
func (r *replica) checkLeadership() {
	if status := r.raft.BasicStatus(); status.RaftState != raft.StateLeader || status.GetTerm() != r.servedTerm {
		r.abandon()
	}
}

// flush carries out what Raft asks for. Nothing is promised or answered before the disk has it. A
// leader's messages promise nothing about its own log, so they go first, and the followers write
// while the leader does.
func (r *replica) flush() error {
	for r.raft.HasReady() {
		rd := r.raft.Ready()
		r.send(rd.Messages, isFromLeader)
		if err := r.store.Save(rd); err != nil {
			return err
		}
		if err := r.restore(rd.Snapshot); err != nil {
			return err
		}
		r.send(rd.Messages, func(m *pb.Message) bool { return !isFromLeader(m) })
		for _, entry := range rd.CommittedEntries {
			if err := r.apply(entry); err != nil {
				return err
			}
		}
		r.raft.Advance(rd)
		for _, m := range rd.Messages {
			if m.GetType() == pb.MsgSnap {
				// The outbox keeps the order, so Raft's next probe finds out whether the snapshot
				// has arrived.
				r.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
			}
		}
		r.checkLeadership()
		if r.leads() && len(rd.ReadStates) > 0 {
			r.service.answerReads(rd.ReadStates, r.status)
		}
	}
	if r.leads() {
		r.service.watchers.flush()
	}
	return nil
}

func (r *replica) notify(to selkie.ID, leases []string) {
	r.outbox.sendOnce(r.cfg.Node.Topic(wire.NoticeTopic).Send, to, wire.Encode(leases))
}

// isFromLeader reports whether only a leader sends such a message. A leader saved its term and vote
// before its election.
func isFromLeader(m *pb.Message) bool {
	kind := m.GetType()
	return kind == pb.MsgApp || kind == pb.MsgSnap || kind == pb.MsgHeartbeat || kind == pb.MsgTimeoutNow
}

func (r *replica) send(messages []*pb.Message, isDue func(*pb.Message) bool) {
	view := r.cfg.Roster.View()
	for _, m := range messages {
		if peer, ok := view.Voter(wire.VoterID(m.GetTo())); ok && isDue(m) {
			r.outbox.put(peer.Member.ID, r.self.Group, m)
		}
	}
}

func (r *replica) restore(snapshot *pb.Snapshot) error {
	if raft.IsEmptySnap(snapshot) {
		return nil
	}
	restored, err := table.Restore(snapshot.GetData(), r.cfg.Now())
	if err != nil {
		return fmt.Errorf("%w: its snapshot cannot be read: %w", store.ErrDamaged, err)
	}
	r.table = restored
	r.conf = snapshot.GetMetadata().GetConfState()
	r.applied = snapshot.GetMetadata().GetIndex()
	r.logBytes = 0
	r.snapshotBytes = len(snapshot.GetData())
	return nil
}

func (r *replica) apply(entry *pb.Entry) error {
	r.applied = entry.GetIndex()
	r.logBytes += proto.Size(entry)
	if status := r.raft.BasicStatus(); !r.leads() && status.RaftState == raft.StateLeader && status.GetTerm() == entry.GetTerm() {
		r.cfg.Logger.Info("this member is Raft's leader", "term", entry.GetTerm())
		r.service = newService(r.raft, r.table, r.gate, newWatchers(r.notify), r.cfg)
		r.servedTerm = entry.GetTerm()
		r.succession = newSuccession(r.raft, r.self, r.cfg)
	}
	if entry.GetType() == pb.EntryConfChangeV2 {
		return r.reconfigure(entry)
	}
	if command, err := table.DecodeCommand(entry.GetData()); err == nil { // The first entry of a term is empty.
		before := r.table.Describe(command.Lease)
		reply := r.table.Apply(command, r.applied, r.cfg.Now())
		if r.leads() {
			r.service.applied(command, r.applied, before, reply)
		}
	}
	if r.logBytes > max(minLogBytes, 4*r.snapshotBytes) {
		return r.compact()
	}
	return nil
}

func (r *replica) reconfigure(entry *pb.Entry) error {
	change, err := raftwire.DecodeConfChange(entry.GetData())
	if err != nil {
		return err
	}
	var added wire.Seat
	_ = json.Unmarshal(change.GetContext(), &added) // Only the addition of a learner has a context.
	r.conf = r.raft.ApplyConfChange(change)
	r.table.Reseat(slices.Concat(r.conf.Voters, r.conf.VotersOutgoing, r.conf.Learners), added, r.applied)
	if r.leads() {
		r.succession.applied()
	}
	return r.compact() // A new learner needs a new snapshot, because it ignores any that does not list it.
}

func (r *replica) compact() error {
	snapshot := r.table.Snapshot()
	r.logBytes = 0
	r.snapshotBytes = len(snapshot)
	return r.store.Compact(r.applied, r.conf, snapshot)
}

func (r *replica) status() wire.Status {
	status := wire.Status{Seats: r.table.Seats(r.conf.Voters), Leader: r.self.ID, Holders: r.table.Holders(), Index: r.applied}
	status.GrantsIn, _ = r.gate.wait(r.table.IsOpen())
	for _, seat := range status.Seats {
		if !r.succession.isReachable(seat.ID, r.conf, r.table.Epoch()) {
			status.Silent = append(status.Silent, seat.ID)
		}
	}
	return status
}
