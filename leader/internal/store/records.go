package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// version is the format of the directory. A change that earlier releases would misread needs a new
// one.
const version = "1"

const lastIndex uint64 = math.MaxUint64

var (
	bucketState = []byte("state")
	bucketLog   = []byte("log")

	keyVersion  = []byte("version")
	keyIdentity = []byte("identity")
	keyHard     = []byte("hard")
	keySnapshot = []byte("snapshot")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func putValue(b *bbolt.Bucket, key, value []byte) error {
	return b.Put(key, binary.BigEndian.AppendUint32(value, checksum(key, value)))
}

// checkValue returns a stored value without its checksum.
func checkValue(key, stored []byte) ([]byte, error) {
	size := len(stored) - crc32.Size
	if size < 0 || binary.BigEndian.Uint32(stored[size:]) != checksum(key, stored[:size]) {
		return nil, fmt.Errorf("the record %.16q is missing or has a wrong checksum", key)
	}
	return stored[:size], nil
}

func putMessage(b *bbolt.Bucket, key []byte, m proto.Message) error {
	value, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return putValue(b, key, value)
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

type writer struct {
	state, log *bbolt.Bucket
}

// update runs change in one transaction, and creates the buckets if the file is new.
func update(db *bbolt.DB, change func(writer) error) error {
	return db.Update(func(tx *bbolt.Tx) error {
		state, stateErr := tx.CreateBucketIfNotExists(bucketState)
		log, logErr := tx.CreateBucketIfNotExists(bucketLog)
		if err := cmp.Or(stateErr, logErr); err != nil {
			return err
		}
		return change(writer{state, log})
	})
}

func (w writer) putIdentity(id Identity) error {
	return putValue(w.state, keyIdentity, wire.Encode(id))
}

func (w writer) put(key []byte, m proto.Message) error { return putMessage(w.state, key, m) }

// putEntries replaces the log from the first of the entries on.
func (w writer) putEntries(entries []*pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	if err := w.deleteEntries(entries[0].GetIndex(), lastIndex); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := putMessage(w.log, indexKey(entry.GetIndex()), entry); err != nil {
			return err
		}
	}
	return nil
}

// deleteEntries deletes the entries from one index to another, inclusive.
func (w writer) deleteEntries(from, to uint64) error {
	var keys [][]byte // A cursor skips keys if they are deleted while it iterates.
	cursor, last := w.log.Cursor(), indexKey(to)
	for key, _ := cursor.Seek(indexKey(from)); key != nil && bytes.Compare(key, last) <= 0; key, _ = cursor.Next() {
		keys = append(keys, bytes.Clone(key))
	}
	for _, key := range keys {
		if err := w.log.Delete(key); err != nil {
			return err
		}
	}
	return nil
}
