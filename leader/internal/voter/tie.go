package voter

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A tieBreaker shortens the wait after a split vote. Raft would take a second election timeout,
// during which leases could expire. Only a refused vote starts the wait, so slow answers cause no
// further campaigns.
type tieBreaker struct {
	term        uint64 // term is the latest term in which another voter was a candidate.
	rivals      int    // rivals counts the other candidates of that term.
	higherRival uint64 // higherRival is one of them whose identity is higher than ours, or zero.
	ticksLeft   int
}

// observe starts the wait when a rival candidate rejects our vote request. By then the other votes
// should have arrived.
func (t *tieBreaker) observe(m *pb.Message) {
	switch {
	case m.GetType() == pb.MsgVote && m.GetTerm() >= t.term:
		if m.GetTerm() > t.term {
			*t = tieBreaker{term: m.GetTerm()}
		}
		t.rivals++
		if m.GetFrom() > m.GetTo() {
			t.higherRival = m.GetFrom()
		}
	case m.GetType() == pb.MsgVoteResp && m.GetReject() && m.GetFrom() == t.higherRival && m.GetTerm() == t.term:
		t.ticksLeft = heartbeatTicks
	}
}

// tick reports whether it is time to campaign again, because no candidate has won.
func (t *tieBreaker) tick(status raft.BasicStatus, voters int) bool {
	if t.ticksLeft == 0 {
		return false
	}
	t.ticksLeft--
	if t.rivals == voters-1 {
		t.ticksLeft = 0 // Each voter has voted for itself, so there is no vote to wait for.
	}
	// Raft makes a candidate a follower once a majority has rejected it. A single rival has then
	// won, but several may all have lost.
	mayAllHaveLost := t.rivals > 1 && status.RaftState == raft.StateFollower && status.Lead == raft.None
	return t.ticksLeft == 0 && status.GetTerm() == t.term && (status.RaftState == raft.StateCandidate || mayAllHaveLost)
}
