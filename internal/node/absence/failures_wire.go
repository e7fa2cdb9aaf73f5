package absence

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A failure is a member that is down, as one member reports it to another. All its numbers are
// uvarints, and its times are milliseconds.
//
//	failure   identity | incarnation | version of the metadata | remaining time | accusers |
//	          age | flags | evidence, if flagEvidence is set | length | item of the metadata
//	evidence  proof | confirmations | accusers
//	accusers  count | identity…
type failure struct {
	record  swim.Update[swim.ID]
	account departure.Account
	tags    []byte // The item is empty if the sender lacks it, or had no room for it.
	// isUnconfirmed says that only the sender has declared the member down, so the receiver must not
	// store the record.
	isUnconfirmed bool
}

// The flags of a failure.
const (
	flagBeganEarlier = 1 << iota
	flagEvidence
	flagUnconfirmed
)

func (f failure) append(b []byte, now time.Time) []byte {
	var flags uint64
	if f.account.BeganEarlier {
		flags |= flagBeganEarlier
	}
	if f.account.Evidence != nil {
		flags |= flagEvidence
	}
	if f.isUnconfirmed {
		flags |= flagUnconfirmed
	}
	b = link.AppendID(b, f.record.ID)
	b = binary.AppendUvarint(b, uint64(f.record.Incarnation))
	b = binary.AppendUvarint(b, f.record.Metadata)
	b = binary.AppendUvarint(b, uint64(f.record.Remaining))
	b = appendAccusers(b, f.record.By)
	b = binary.AppendUvarint(b, uint64(min(max(0, now.Sub(f.account.Since)), loop.Century).Milliseconds()))
	b = binary.AppendUvarint(b, flags)
	if e := f.account.Evidence; e != nil {
		b = binary.AppendUvarint(b, uint64(e.Proof))
		b = binary.AppendUvarint(b, uint64(e.Confirmed))
		b = appendAccusers(b, e.Accusers)
	}
	b = binary.AppendUvarint(b, uint64(len(f.tags)))
	return append(b, f.tags...)
}

func appendAccusers(b []byte, ids []swim.ID) []byte {
	b = binary.AppendUvarint(b, uint64(len(ids)))
	for _, id := range ids {
		b = link.AppendID(b, id)
	}
	return b
}

// readFailures reads an answer that has arrived at the given time.
func readFailures(answer []byte, now time.Time) (all []failure, err error) {
	r := reader{rest: answer}
	for len(r.rest) > 0 {
		f := r.failure(now)
		if r.isMalformed || len(all) == maxFailures {
			return nil, errMalformed
		}
		all = append(all, f)
	}
	return all, nil
}

// A reader reads the fields of failures. It returns zero for a malformed one.
type reader struct {
	rest        []byte
	isMalformed bool
}

func (r *reader) failure(now time.Time) (f failure) {
	f.record.ID = r.id()
	f.record.State = swim.Down
	f.record.Incarnation = swim.Incarnation(r.number(math.MaxUint64))
	f.record.Metadata = r.number(math.MaxUint64)
	f.record.Remaining = uint32(r.number(math.MaxUint32))
	f.record.By = r.accusers()
	age := time.Duration(r.number(uint64(loop.Century.Milliseconds()))) * time.Millisecond
	flags := r.number(math.MaxUint64)
	f.account = departure.Account{ID: f.record.ID, State: swim.Down, Since: now.Add(-age), BeganEarlier: flags&flagBeganEarlier != 0}
	f.isUnconfirmed = flags&flagUnconfirmed != 0
	if flags&flagEvidence != 0 {
		e := &departure.Evidence{Gossiped: true}
		e.Proof = swim.Proof(r.number(uint64(swim.ProofRefused)))
		e.Confirmed = int(r.number(math.MaxInt32))
		e.Accusers = r.accusers()
		f.account.Evidence = e
	}
	f.tags = r.bytes()
	return f
}

func (r *reader) number(most uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > most {
		r.isMalformed = true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) id() swim.ID {
	id, rest, ok := link.ReadID(r.rest)
	if !ok {
		r.isMalformed = true
		return swim.ID{}
	}
	r.rest = rest
	return id
}

func (r *reader) accusers() (ids []swim.ID) {
	for range r.number(swim.MaxAccusers) {
		ids = append(ids, r.id())
	}
	return ids
}

func (r *reader) bytes() []byte {
	size := r.number(maxFailureTags)
	if size > uint64(len(r.rest)) {
		r.isMalformed = true
		return nil
	}
	b := r.rest[:size]
	r.rest = r.rest[size:]
	return b
}
