package voter

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/raftwire"
	"github.com/selkie-go/selkie/leader/internal/table"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	batchBytes = 64 << 10 // A batch is full once it reaches this many bytes.
	laneLength = 16       // This limits the batches queued for one member.
	// Sending a batch times out after sendTimeout plus its transfer time at slowestRate bytes per
	// second.
	sendTimeout = time.Second
	slowestRate = 16 << 10
)

// A batch is the payload of the Raft topic: the group ID as eight big-endian bytes, and then one or
// more messages for the same voter, each prefixed with its length as a varint.
type batch struct {
	group    wire.GroupID
	messages []*pb.Message
}

func (b batch) to() wire.VoterID { return wire.VoterID(b.messages[0].GetTo()) }

var errMalformed = errors.New("malformed batch")

func decodeBatch(payload []byte) (batch, error) {
	if len(payload) <= 8 {
		return batch{}, errMalformed
	}
	b := batch{group: wire.GroupID(binary.BigEndian.Uint64(payload))}
	for rest := payload[8:]; len(rest) > 0; {
		encoded, size := protowire.ConsumeBytes(rest)
		if size < 0 || len(payload)-len(rest) >= batchBytes {
			return batch{}, errMalformed
		}
		m, err := raftwire.DecodeMessage(encoded)
		if err != nil || !isExchanged(m) || !isReadable(m) {
			return batch{}, errMalformed
		}
		b.messages = append(b.messages, m)
		rest = rest[size:]
		if b.group == 0 || wire.VoterID(m.GetTo()) != b.to() {
			return batch{}, errMalformed
		}
	}
	return b, nil
}

// isExchanged reports whether voters send each other such a message. Raft trusts the other kinds as
// local input.
func isExchanged(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgSnap,
		pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgTimeoutNow:
		return m.GetFrom() != 0 && m.GetFrom() != m.GetTo()
	}
	return false
}

// isReadable reports whether the snapshot and the changes of the voters in a message can be
// decoded. Raft stores them before the replica reads them, and by then a failure would stop the
// voter.
func isReadable(m *pb.Message) bool {
	for _, entry := range m.GetEntries() {
		if entry.GetType() != pb.EntryConfChangeV2 {
			continue
		}
		if _, err := raftwire.DecodeConfChange(entry.GetData()); err != nil {
			return false
		}
	}
	if m.GetType() != pb.MsgSnap {
		return true
	}
	_, err := table.Restore(m.GetSnapshot().GetData(), time.Time{})
	return err == nil
}

// An outbox sends Raft's messages in order, with one batch on its way to each member. The slower a
// path is, the more messages share a batch, so slowness causes fewer packets and not more.
type outbox struct {
	send    sendFunc
	dropped *atomic.Uint64
	ctx     context.Context
	cancel  context.CancelFunc
	senders sync.WaitGroup

	mu    sync.Mutex
	lanes map[lane][][]byte // lanes has the waiting batches. A key is present while its goroutine runs.
}

type sendFunc func(context.Context, selkie.ID, []byte) error

type lane struct {
	member selkie.ID
	group  wire.GroupID
	voter  uint64
}

func newOutbox(send sendFunc, dropped *atomic.Uint64) *outbox {
	o := &outbox{send: send, dropped: dropped, lanes: map[lane][][]byte{}}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	return o
}

func (o *outbox) put(to selkie.ID, group wire.GroupID, m *pb.Message) {
	encoded, err := proto.Marshal(m)
	l := lane{to, group, m.GetTo()}
	o.mu.Lock()
	defer o.mu.Unlock()
	waiting, isRunning := o.lanes[l]
	if len(waiting) == 0 || len(waiting[len(waiting)-1]) >= batchBytes {
		waiting = append(waiting, binary.BigEndian.AppendUint64(nil, uint64(group)))
	}
	if err != nil || len(waiting) > laneLength {
		o.dropped.Add(1)
		return
	}
	waiting[len(waiting)-1] = protowire.AppendBytes(waiting[len(waiting)-1], encoded)
	o.lanes[l] = waiting
	if !isRunning {
		o.senders.Go(func() { o.drain(l) })
	}
}

// drain sends the batches of a lane until it is empty. It retries nothing, because Raft repeats the
// messages that matter.
func (o *outbox) drain(l lane) {
	for payload := o.take(l); payload != nil; payload = o.take(l) {
		o.attempt(o.send, l.member, payload)
	}
}

// sendOnce sends a payload in the background, outside the ordered lanes of Raft's messages.
func (o *outbox) sendOnce(send sendFunc, to selkie.ID, payload []byte) {
	o.senders.Go(func() { o.attempt(send, to, payload) })
}

func (o *outbox) attempt(send sendFunc, to selkie.ID, payload []byte) {
	ctx, cancel := context.WithTimeout(o.ctx, sendTimeout+time.Duration(len(payload))*time.Second/slowestRate)
	defer cancel()
	if err := send(ctx, to, payload); errors.Is(err, selkie.ErrTooBig) {
		o.dropped.Add(1)
	}
}

func (o *outbox) take(l lane) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	waiting := o.lanes[l]
	if len(waiting) == 0 {
		delete(o.lanes, l)
		return nil
	}
	o.lanes[l] = waiting[1:]
	return waiting[0]
}

func (o *outbox) close() {
	o.cancel()
	o.senders.Wait()
}
