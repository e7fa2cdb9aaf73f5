package voter

import (
	"context"
	"log/slog"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
	"github.com/selkie-go/selkie/transport/mem"
)

// The roles in which a fixture's voter can start.
const (
	asSpare = iota
	asFollower
	asLeader // of three voters, so its proposals wait for a second one
	asOnlyVoter
	roles
)

var threeSeats = []wire.Seat{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}

// A fixture drives the voter 2 of the group 9 without its goroutines. What the voter sends is
// discarded.
type fixture struct {
	*Voter
	now time.Time
}

func newFixture(tb testing.TB) *fixture {
	tb.Helper()
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.2:7946"))
	assert.Must(tb, err)
	node, err := selkie.Start(tb.Context(), selkie.Config{Transport: conn, Name: "b"})
	assert.Must(tb, err)
	x := &fixture{now: time.Unix(1e9, 0)}
	now := func() time.Time { return x.now }
	x.Voter, err = New(Config{
		Node: node, Roster: roster.New(nil), Dir: tb.TempDir(), Logger: slog.New(slog.DiscardHandler), Now: now, Wall: now,
		Disk: store.Disk{BeforeWrite: func() error { return nil }, NoSync: true},
	})
	assert.Must(tb, err)
	x.outbox.send = func(context.Context, selkie.ID, []byte) error { return nil }
	tb.Cleanup(func() {
		x.stop()
		x.outbox.close()
		assert.Must(tb, node.Close())
	})
	return x
}

// reset empties the directory and gives the voter a role. As a leader it has the term 2, and grants
// leases.
func (x *fixture) reset(t *testing.T, role byte) {
	t.Helper()
	x.now, x.cfg.Roster, x.directory.identity.ID = time.Unix(1e9, 0), roster.New(nil), 2
	switch role {
	case asSpare:
		assert.Must(t, x.join(0, nil, nil))
	case asOnlyVoter:
		assert.Must(t, x.join(9, nil, threeSeats[1:2]))
	default:
		assert.Must(t, x.join(9, nil, threeSeats))
	}
	if role < asLeader {
		return
	}
	hear := func(kind pb.MessageType, index uint64) {
		assert.Must(t, x.replica.flush())
		assert.Must(t, x.replica.step(fromPeer(kind, &pb.Message{Index: &index})))
		assert.Must(t, x.replica.flush())
	}
	assert.Must(t, x.replica.raft.Campaign())
	hear(pb.MsgPreVoteResp, 0)
	hear(pb.MsgVoteResp, 0)
	hear(pb.MsgAppResp, 2)
	x.now = x.now.Add(newGroupWait)
	x.replica.service.tick()
	hear(pb.MsgAppResp, 3)
	assert.Equal(t, "the group is open", x.replica.table.IsOpen(), true)
}

// fromPeer completes a message of the voter 1 in the term 2.
func fromPeer(kind pb.MessageType, m *pb.Message) *pb.Message {
	m.Type, m.From, m.To, m.Term = &kind, new(uint64(1)), new(uint64(2)), new(uint64(2))
	return m
}

// hearTag shows the voter another member with a tag. Only a node can make a Member with tags, so
// this borrows its own.
func (x *fixture) hearTag(value string) {
	if x.cfg.Node.SetTag(wire.TagKey, value) == nil {
		member := x.cfg.Node.Self()
		member.Self = false
		x.cfg.Roster = roster.New([]selkie.Member{member})
	}
	if x.replica != nil {
		x.replica.cfg.Roster = x.cfg.Roster
	}
}

// play carries out inputs until one fails, which would stop the voter. Raft trusts the other
// voters, and panics if they contradict themselves. That counts as a failure, as it does in a turn,
// but any other panic ends the test.
func (x *fixture) play(inputs ...func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			if !isPanicOfRaft() {
				panic(cause)
			}
			err = assert.ErrTest
		}
	}()
	for _, input := range inputs {
		if err := input(); err != nil {
			return err
		}
		if x.replica == nil {
			continue
		}
		if err := x.replica.flush(); err != nil {
			return err
		}
	}
	return nil
}

// isPanicOfRaft reports whether Raft raised the panic that its caller has just recovered.
func isPanicOfRaft() bool {
	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers)])
	for {
		frame, more := frames.Next()
		if !more || strings.Contains(frame.Function, "/") && !strings.HasPrefix(frame.Function, "internal/") {
			return strings.HasPrefix(frame.Function, "go.etcd.io/raft/")
		}
	}
}

func addVoterSeeds(f *testing.F) {
	add := func(role byte, requests []wire.Request, messages ...*pb.Message) {
		f.Add(role, string(wire.Encode(wire.Tag{ID: 1, Group: 9, Term: 2, Seats: threeSeats})), wire.Encode(requests), batchOf(f, messages...))
	}
	one, two, three := new(uint64(1)), new(uint64(2)), new(uint64(3))
	leases := []wire.Request{
		{Op: wire.OpAcquire, Group: 9, Lease: "job", Holder: "a", TTL: wire.MinTTL},
		{Op: wire.OpAcquire, Group: 9, Lease: "job", Holder: "b", TTL: wire.MinTTL, Watch: true},
		{Op: wire.OpRenew, Group: 9, Tokens: []uint64{1}},
		{Op: wire.OpRelease, Group: 9, Lease: "job", Holder: "a"},
		{Op: wire.OpStatus, Group: 9},
	}
	add(asOnlyVoter, leases)
	add(asLeader, leases, fromPeer(pb.MsgAppResp, &pb.Message{Index: new(uint64(6))}),
		fromPeer(pb.MsgHeartbeatResp, &pb.Message{Context: []byte{1, 0, 0, 0, 0, 0, 0, 0}}))
	add(asSpare, []wire.Request{{Op: wire.OpFound, Charter: wire.Charter{Seats: threeSeats}}, {Op: wire.OpDescribe, Twin: 3}})

	learner, err := proto.Marshal(&pb.ConfChangeV2{
		Changes: []*pb.ConfChangeSingle{change(pb.ConfChangeAddLearnerNode, 4)}, Context: wire.Encode(wire.Seat{ID: 4, Name: "d"}),
	})
	assert.Must(f, err)
	add(asFollower, leases[:1], fromPeer(pb.MsgApp, &pb.Message{Index: one, LogTerm: one, Commit: three, Entries: []*pb.Entry{
		{Term: two, Index: two, Data: wire.Encode(table.Command{Op: table.OpOpen, Base: 1})},
		{Term: two, Index: three, Type: pb.EntryConfChangeV2.Enum(), Data: learner},
	}}))
	snapshot := foundingSnapshot(threeSeats)
	snapshot.Metadata.Index = three
	add(asSpare, nil, fromPeer(pb.MsgSnap, &pb.Message{Snapshot: snapshot}), fromPeer(pb.MsgHeartbeat, &pb.Message{}))
	add(asFollower, nil, fromPeer(pb.MsgPreVote, &pb.Message{Index: one, LogTerm: one}), fromPeer(pb.MsgVote, &pb.Message{Index: one, LogTerm: one}))
	add(asFollower, nil, fromPeer(pb.MsgTimeoutNow, &pb.Message{}), fromPeer(pb.MsgVoteResp, &pb.Message{Reject: new(true)}))
	f.Add(byte(asFollower), `{"id":1,"group":10,"replaces":[9]}`, []byte{}, []byte{})
}

// FuzzVoter lets a voter act on another member's tag, a message with requests, and a batch of
// Raft's messages.
func FuzzVoter(f *testing.F) {
	addVoterSeeds(f)
	x := newFixture(f)
	ended, cancel := context.WithCancel(f.Context())
	cancel()
	f.Fuzz(func(t *testing.T, role byte, tag string, requestPayload, batchPayload []byte) {
		var requests []request
		var b batch
		allocated := assert.Allocated(func() {
			requests, _ = requestsIn(selkie.Message{Payload: requestPayload})
			b, _ = decodeBatch(batchPayload)
		})
		if size := len(requestPayload) + len(batchPayload); allocated > 64*size+256<<10 {
			t.Errorf("%d bytes allocated %d bytes", size, allocated)
		}
		x.reset(t, role%roles)
		x.isAskingTwin = true // the question would wait for the network
		x.hearTag(tag)
		inputs := []func() error{func() error { return x.handleAll(requests) }}
		if len(b.messages) > 0 {
			checkBatchRoundTrip(t, b)
			inputs = append(inputs, func() error { return x.step(b) })
		}
		err := x.play(append(inputs, func() error { return x.tick(ended) })...)
		if len(b.messages) == 0 {
			if err != nil { // without Raft's messages, only a twin may stop a voter
				assert.WantError(t, "the voter", err, errCopied)
			}
			_, err := wire.DecodeTag(string(wire.Encode(x.tag())))
			assert.Must(t, err)
		}
		x.replica.abandon()
		if err == nil && len(requests) > 0 {
			assert.Equal(t, "the requests without a reply", requests[0].missing, 0)
		}
	})
}

func checkBatchRoundTrip(t *testing.T, b batch) {
	t.Helper()
	for _, m := range b.messages {
		again, err := decodeBatch(batchOf(t, m))
		assert.Must(t, err)
		if !proto.Equal(again.messages[0], m) || !isExchanged(m) || len(m.GetResponses()) > 0 || m.GetTo() != uint64(b.to()) {
			t.Errorf("accepted %v, which came back as %v", m, again.messages[0])
		}
	}
}
