package voter

import (
	"cmp"
	"io"
	"log"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func TestEveryKindOfSplitVoteIsRepeatedEarly(t *testing.T) {
	for _, test := range []struct {
		name                        string
		voters, running, candidates int
		ticks                       int
	}{
		{name: "two of three, and the third decides", voters: 3, running: 3, candidates: 2, ticks: 0},
		{name: "two of three, and the third is down", voters: 3, running: 2, candidates: 2, ticks: heartbeatTicks},
		{name: "all three", voters: 3, running: 3, candidates: 3, ticks: 1},
		{name: "two of five, and one is down", voters: 5, running: 4, candidates: 2, ticks: heartbeatTicks},
		{name: "three of five", voters: 5, running: 5, candidates: 3, ticks: heartbeatTicks},
	} {
		t.Run(test.name, func(t *testing.T) {
			e := newElection(t, test.voters, test.running)
			for _, candidate := range e.running[:test.candidates] {
				assert.Must(t, candidate.raft.Campaign())
			}
			e.deliver(t)
			ticks := 0
			for ; !e.hasLeader() && ticks < electionTicks; ticks++ {
				e.tick(t)
			}
			assert.Equal(t, "the ticks until there is a leader", ticks, test.ticks)
			for range electionTicks {
				assert.Equal(t, "the campaigns against the leader", e.tick(t), 0)
			}
		})
	}
}

// An election connects voters whose own timeouts never expire, so that only their tieBreakers can
// repeat a vote.
type election struct {
	voters  int
	running []*elector
}

type elector struct {
	raft *raft.RawNode
	log  *raft.MemoryStorage
	tie  tieBreaker
}

func newElection(t *testing.T, voters, running int) *election {
	t.Helper()
	seats := make([]wire.Seat, voters)
	for i := range seats {
		seats[i].ID = wire.VoterID(i + 1)
	}
	e := &election{voters: voters}
	for _, seat := range seats[:running] {
		storage := raft.NewMemoryStorage()
		assert.Must(t, storage.ApplySnapshot(foundingSnapshot(seats)))
		node, err := raft.NewRawNode(&raft.Config{
			ID:              uint64(seat.ID),
			Storage:         storage,
			HeartbeatTick:   heartbeatTicks,
			ElectionTick:    electionTicks,
			MaxSizePerMsg:   batchBytes,
			MaxInflightMsgs: maxPending,
			PreVote:         true,
			Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		assert.Must(t, err)
		e.running = append(e.running, &elector{raft: node, log: storage})
	}
	return e
}

func (e *election) hasLeader() bool {
	return slices.ContainsFunc(e.running, func(v *elector) bool { return v.raft.BasicStatus().RaftState == raft.StateLeader })
}

// tick returns the number of voters that have campaigned.
func (e *election) tick(t *testing.T) (campaigns int) {
	t.Helper()
	for _, v := range e.running {
		if v.tie.tick(v.raft.BasicStatus(), e.voters) {
			assert.Must(t, v.raft.Campaign())
			campaigns++
		}
	}
	e.deliver(t)
	return campaigns
}

// deliver passes messages on until there are no more. Odd voters hear odd ones first, and even
// voters even ones, which divides the votes.
func (e *election) deliver(t *testing.T) {
	t.Helper()
	distance := func(m *pb.Message) uint64 { return (m.GetFrom() + m.GetTo()) % 2 }
	for messages := e.collect(t); len(messages) > 0; messages = e.collect(t) {
		slices.SortStableFunc(messages, func(a, b *pb.Message) int { return cmp.Compare(distance(a), distance(b)) })
		for _, m := range messages {
			if m.GetTo() <= uint64(len(e.running)) {
				receiver := e.running[m.GetTo()-1]
				assert.Must(t, receiver.raft.Step(m))
				receiver.tie.observe(m)
			}
		}
	}
}

func (e *election) collect(t *testing.T) (messages []*pb.Message) {
	t.Helper()
	for _, v := range e.running {
		for v.raft.HasReady() {
			ready := v.raft.Ready()
			assert.Must(t, v.log.Append(ready.Entries))
			messages = append(messages, ready.Messages...)
			v.raft.Advance(ready)
		}
	}
	return messages
}
