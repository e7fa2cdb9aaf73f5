package voter

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A tieBreaker shortens the wait after a split vote. Raft would take a second election timeout, during which leases could expire.
// Only a refused vote starts the wait, so slow answers cause no further campaigns.
type tieBreaker struct {
	rivalTerm uint64 // rivalTerm is the latest term in which a voter with a higher identity was a candidate.
	rival     uint64
	ticksLeft int
}

// observe starts the wait when a rival candidate rejects our vote request. By then the other votes should have arrived.
func (t *tieBreaker) observe(m *pb.Message) {
	switch {
	case m.GetType() == pb.MsgVote && m.GetFrom() > m.GetTo():
		*t = tieBreaker{rivalTerm: m.GetTerm(), rival: m.GetFrom()}
	case m.GetType() == pb.MsgVoteResp && m.GetReject() && m.GetFrom() == t.rival && m.GetTerm() == t.rivalTerm:
		t.ticksLeft = heartbeatTicks
	}
}

// tick reports whether it is time to campaign again, because neither candidate has won.
func (t *tieBreaker) tick(status raft.BasicStatus) bool {
	if t.ticksLeft == 0 {
		return false
	}
	t.ticksLeft--
	return t.ticksLeft == 0 && status.RaftState == raft.StateCandidate && status.GetTerm() == t.rivalTerm
}
