package raftwire

import (
	"bytes"
	"fmt"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func errorOf[T any](decode func([]byte) (T, error)) func([]byte) error {
	return func(data []byte) error {
		_, err := decode(data)
		return err
	}
}

func TestRepeatedFieldsAreLimitedBeforeTheyAreDecoded(t *testing.T) {
	// Package proto merges messages that follow each other, so n copies of one with a single
	// element have n elements.
	copies := func(m proto.Message) func(int) []byte {
		encoded, err := proto.Marshal(m)
		assert.Must(t, err)
		return func(n int) []byte { return bytes.Repeat(encoded, n) }
	}
	snapshot := func(conf *pb.ConfState) *pb.Snapshot {
		return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: conf}}
	}
	packed := func(n int) []byte {
		data := make([]byte, n)
		for _, number := range []protowire.Number{confStateVoters, metadataConfState, snapshotMetadata} {
			data = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), data)
		}
		return data
	}
	id, one := []uint64{300}, new(uint64(1))
	for _, c := range []struct {
		name   string
		decode func([]byte) error
		with   func(n int) []byte
		limit  int
	}{
		{"entries", errorOf(DecodeMessage), copies(&pb.Message{Entries: []*pb.Entry{{Term: one, Index: one}}}), 16384},
		{"empty entries", errorOf(DecodeMessage), copies(&pb.Message{Entries: []*pb.Entry{{}}}), 0},
		{"responses", errorOf(DecodeMessage), copies(&pb.Message{Responses: []*pb.Message{{}}}), 0},
		{"voters", errorOf(DecodeMessage), copies(&pb.Message{Snapshot: snapshot(&pb.ConfState{Voters: id})}), wire.MaxSeats},
		{"learners", errorOf(DecodeSnapshot), copies(snapshot(&pb.ConfState{Learners: id})), wire.MaxSeats},
		{"outgoing voters", errorOf(DecodeSnapshot), copies(snapshot(&pb.ConfState{VotersOutgoing: id})), wire.MaxSeats},
		{"next learners", errorOf(DecodeSnapshot), copies(snapshot(&pb.ConfState{LearnersNext: id})), wire.MaxSeats},
		{"packed voters", errorOf(DecodeSnapshot), packed, wire.MaxSeats},
		{"changes", errorOf(DecodeConfChange), copies(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{}}}), wire.MaxSeats},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Must(t, c.decode(c.with(c.limit)))
			assert.Equal(t, "one more is refused", c.decode(c.with(c.limit+1)) != nil, true)
			long := c.with(1 << 16)
			assert.AtMost(t, fmt.Sprintf("the bytes allocated for %d", len(long)), assert.Allocated(func() { _ = c.decode(long) }), len(long))
		})
	}
}
