// Package raftwire decodes those of Raft's protocol buffers that have repeated fields.
//
// Package proto allocates about a hundred bytes for an element that is encoded in two, and does not
// limit the number of elements. The functions of this package therefore count the elements first.
package raftwire

import (
	"errors"
	"fmt"
	"iter"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	// MaxEntryBytes is the size up to which Raft may fill a message with entries. A single entry
	// may be larger.
	MaxEntryBytes = 64 << 10
	minEntrySize  = 4 // Every entry has a term and an index.
	maxEntries    = MaxEntryBytes / minEntrySize
)

// These are the numbers of the fields in raft.proto.
const (
	messageEntries    protowire.Number = 7
	messageSnapshot   protowire.Number = 9
	messageResponses  protowire.Number = 14
	snapshotMetadata  protowire.Number = 2
	metadataConfState protowire.Number = 1
	confChangeChanges protowire.Number = 2

	// The four lists of a ConfState have consecutive numbers.
	confStateVoters       protowire.Number = 1
	confStateLearnersNext protowire.Number = 4
)

// DecodeMessage returns a message from another voter.
func DecodeMessage(data []byte) (*pb.Message, error) {
	entries := 0
	for entry := range values(data, messageEntries) {
		entries++
		if len(entry) < minEntrySize {
			return nil, errors.New("an entry lacks its term or its index")
		}
	}
	if entries > maxEntries {
		return nil, fmt.Errorf("a message may have %d entries, not %d", maxEntries, entries)
	}
	if count(values(data, messageResponses)) > 0 {
		return nil, errors.New("a message from another voter may not contain other messages")
	}
	if err := checkConfState(data, messageSnapshot, snapshotMetadata, metadataConfState); err != nil {
		return nil, err
	}
	m := &pb.Message{}
	return m, proto.Unmarshal(data, m)
}

// DecodeSnapshot returns a stored snapshot.
func DecodeSnapshot(data []byte) (*pb.Snapshot, error) {
	if err := checkConfState(data, snapshotMetadata, metadataConfState); err != nil {
		return nil, err
	}
	snapshot := &pb.Snapshot{}
	return snapshot, proto.Unmarshal(data, snapshot)
}

// DecodeConfChange decodes the configuration change in a Raft log entry.
func DecodeConfChange(data []byte) (*pb.ConfChangeV2, error) {
	if n := count(values(data, confChangeChanges)); n > wire.MaxSeats {
		return nil, fmt.Errorf("a change of the voters may have %d steps, not %d", wire.MaxSeats, n)
	}
	change := &pb.ConfChangeV2{}
	return change, proto.Unmarshal(data, change)
}

func checkConfState(data []byte, path ...protowire.Number) error {
	for list := confStateVoters; list <= confStateLearnersNext; list++ {
		ids := 0
		for conf := range values(data, path...) {
			for varints := range values(conf, list) {
				ids += countVarints(varints)
			}
		}
		if ids > wire.MaxSeats {
			return fmt.Errorf("a snapshot may list %d voters, not %d", wire.MaxSeats, ids)
		}
	}
	return nil
}

// values returns every occurrence of the field at a path, because package proto merges a field that
// occurs twice. It stops reading a message at the first malformed field, where package proto fails
// too.
func values(message []byte, path ...protowire.Number) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) { walk(message, path, yield) }
}

func walk(message []byte, path []protowire.Number, yield func([]byte) bool) bool {
	if len(path) == 0 {
		return yield(message)
	}
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		_, _, tagSize := protowire.ConsumeTag(message)
		value := message[tagSize:size]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if number == path[0] && !walk(value, path[1:], yield) {
			return false
		}
		message = message[size:]
	}
	return true
}

func count(occurrences iter.Seq[[]byte]) (n int) {
	for range occurrences {
		n++
	}
	return n
}

// countVarints returns how many numbers a field has, whether it is packed or not.
func countVarints(data []byte) (n int) {
	for _, b := range data {
		if b < 0x80 {
			n++
		}
	}
	return n
}
