package voter

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// batchOf returns the payload of a batch for the group 9.
func batchOf(t testing.TB, messages ...*pb.Message) []byte {
	t.Helper()
	payload := binary.BigEndian.AppendUint64(nil, 9)
	for _, m := range messages {
		encoded, err := proto.Marshal(m)
		assert.Must(t, err)
		payload = protowire.AppendBytes(payload, encoded)
	}
	return payload
}

func TestTooManyRequestsAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	m := selkie.Message{Payload: []byte("[" + strings.Repeat("{},", 1<<20/3-1) + "{}]")}
	var err error
	assert.AtMost(t, "the allocated bytes", assert.Allocated(func() { _, err = requestsIn(m) }), 64<<10)
	assert.Equal(t, "the message is refused", err != nil, true)
}

func TestABatchEndsWhereItsSenderMustEndIt(t *testing.T) {
	shortest := batchOf(t, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2))})[8:]
	with := func(n int) []byte { return append(batchOf(t), bytes.Repeat(shortest, n)...) }
	most := (batchBytes-8-1)/len(shortest) + 1 // the last one begins before batchBytes
	b, err := decodeBatch(with(most))
	assert.Must(t, err)
	assert.Equal(t, "the messages", len(b.messages), most)
	_, err = decodeBatch(with(most + 1))
	assert.WantError(t, "one message more", err, errMalformed)
	long := with(1 << 20 / len(shortest))
	assert.AtMost(t, "the allocated bytes", assert.Allocated(func() { _, _ = decodeBatch(long) }), 4<<20)
}

func TestWhatTheReplicaCouldNotReadIsDroppedBeforeItIsStored(t *testing.T) {
	one := new(uint64(1))
	for name, m := range map[string]*pb.Message{
		"a snapshot": {Type: pb.MsgSnap.Enum(), Snapshot: &pb.Snapshot{Data: []byte("{")}},
		"a change":   {Type: pb.MsgApp.Enum(), Entries: []*pb.Entry{{Type: pb.EntryConfChangeV2.Enum(), Term: one, Index: one, Data: []byte{0xff}}}},
	} {
		m.From, m.To = one, new(uint64(2))
		_, err := decodeBatch(batchOf(t, m))
		assert.WantError(t, name, err, errMalformed)
	}
}
