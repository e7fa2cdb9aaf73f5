package voter

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// replaceTicks is how long a voter may be silent before it is replaced. Silence is counted in
// ticks, so that a leader that was frozen does not blame the others.
const replaceTicks = int(10 * time.Second / tickInterval)

// A succession replaces voters during one term of Raft's leader. It adds the replacement as a
// learner, waits until it has caught up, and then swaps it for the voter in one joint change, so
// the group never shrinks.
type succession struct {
	raft *raft.RawNode
	self store.Identity
	list wire.List
	log  *slog.Logger

	silence    map[wire.VoterID]int // silence counts the ticks since each voter and the learner was last heard.
	isChanging bool                 // A change of the voters is in the log, but not yet applied.
	failed     wire.VoterID         // failed is the latest learner that was given up, so that other spares go first.
}

func newSuccession(node *raft.RawNode, self store.Identity, cfg Config) *succession {
	return &succession{raft: node, self: self, list: cfg.List, log: cfg.Logger, silence: map[wire.VoterID]int{}}
}

func (s *succession) hear(id wire.VoterID) { delete(s.silence, id) }

func (s *succession) isSilent(id wire.VoterID) bool { return s.silence[id] > electionTicks }

// isReachable reports whether the group can count on a voter: it has answered lately, and has
// confirmed in this term that its log has the latest change of the voters, whose index is epoch.
// A replacement counts only once the joint change is over, because until then the group needs a
// majority of the former voters too.
func (s *succession) isReachable(id wire.VoterID, conf *pb.ConfState, epoch uint64) bool {
	if id == s.self.ID {
		return true
	}
	isJoining := len(conf.VotersOutgoing) > 0 && !slices.Contains(conf.VotersOutgoing, uint64(id))
	isCurrent := s.raft.Status().Progress[uint64(id)].Match >= max(epoch, 1)
	return isCurrent && !isJoining && !s.isSilent(id)
}

func (s *succession) applied() { s.isChanging = false }

// tick proposes the next step, if there is one. The epoch is the log index of the latest change.
func (s *succession) tick(view *roster.View, conf *pb.ConfState, seats []wire.Seat, epoch uint64) {
	others := slices.DeleteFunc(slices.Concat(conf.Voters, conf.Learners), func(id uint64) bool { return id == uint64(s.self.ID) })
	maps.DeleteFunc(s.silence, func(id wire.VoterID, _ int) bool { return !slices.Contains(others, uint64(id)) })
	for _, id := range others {
		s.silence[wire.VoterID(id)]++
	}
	if s.isChanging || len(conf.VotersOutgoing) > 0 || len(view.Groups) > 1 {
		return
	}
	pool := spares{list: s.list, group: s.self.Group, seats: seats, view: view}
	pool.isVacant = func(id wire.VoterID) bool {
		peer, isPresent := view.Voter(id)
		// Replace a voter at once if it came back without its data: waiting cannot help, and a
		// rollout may soon wipe the next.
		isWiped := !isPresent && slices.ContainsFunc(seats, func(seat wire.Seat) bool {
			return seat.ID == id && slices.ContainsFunc(view.Named(seat.Name), roster.Peer.TakesPart)
		})
		isLeaving := peer.Tag.State == wire.Leaving
		if id == s.self.ID { // A leader with other voters hands over its leadership first, which needs no election.
			return isLeaving && len(conf.Voters) == 1
		}
		return s.silence[id] >= replaceTicks || isWiped || isLeaving
	}
	if len(conf.Learners) > 0 {
		s.promote(pool, wire.VoterID(conf.Learners[0]), epoch)
	} else if spare, ok := pool.choose(s.failed); ok {
		s.propose(wire.Encode(wire.Seat{ID: spare.Tag.ID, Name: spare.Name()}), change(pb.ConfChangeAddLearnerNode, spare.Tag.ID))
	}
}

// promote gives the learner a vote once it has caught up, or removes it if it has failed or is no
// longer needed.
func (s *succession) promote(pool spares, learner wire.VoterID, epoch uint64) {
	peer, isPresent := pool.view.Voter(learner)
	seat, hasSeat := pool.seatFor(peer)
	progress := s.raft.Status().Progress[uint64(learner)]
	switch {
	case !isPresent || !hasSeat || pool.isVacant(learner):
		s.failed = learner
		s.propose(nil, change(pb.ConfChangeRemoveNode, learner))
	case progress.State != tracker.StateReplicate || progress.Match < epoch || s.isSilent(learner):
		return // The learner has not caught up yet.
	case seat.ID == 0:
		s.log.Info("a member becomes an additional voter", "member", peer.Name())
		s.propose(nil, change(pb.ConfChangeAddNode, learner))
	default:
		s.log.Info("a voter is replaced", "voter", seat.Name, "by", peer.Name())
		s.propose(nil, change(pb.ConfChangeAddNode, learner), change(pb.ConfChangeRemoveNode, seat.ID))
	}
}

func change(kind pb.ConfChangeType, id wire.VoterID) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: &kind, NodeId: new(uint64(id))}
}

func (s *succession) propose(context []byte, changes ...*pb.ConfChangeSingle) {
	s.isChanging = s.raft.ProposeConfChange(&pb.ConfChangeV2{Changes: changes, Context: context}) == nil
}

// heir returns the running voter with the longest log for which isWanted is true, or zero. It can
// take over soonest.
func (s *succession) heir(view *roster.View, isWanted func(wire.Tag) bool) (heir wire.VoterID) {
	var best uint64
	s.raft.WithProgress(func(raftID uint64, _ raft.ProgressType, progress tracker.Progress) {
		id := wire.VoterID(raftID)
		peer, isPresent := view.Voter(id)
		isFit := isPresent && peer.Tag.State == wire.Running && isWanted(peer.Tag) && !s.isSilent(id)
		if isFit && id != s.self.ID && !progress.IsLearner && progress.Match > best {
			heir = id
			best = progress.Match
		}
	})
	return heir
}
