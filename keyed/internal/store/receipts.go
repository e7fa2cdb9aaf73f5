package store

import (
	"maps"
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// ReceiptTime is how long the answers to a caller outlast its latest change. That is much longer
// than a call and its repetitions can be on their way.
const ReceiptTime Instant = 5 * 60 * 1000

// receiptBytes is the memory that a receipt takes besides its answer.
const receiptBytes = 64

// A CallID names one call to one part.
type CallID struct {
	Caller plan.Process
	Number uint64
	Floor  uint64 // The caller no longer waits for any call to the part with a lower number.
}

// Append appends the ID of a call.
func (id CallID) Append(b wire.Buffer) wire.Buffer {
	return b.Number(uint64(id.Caller)).Number(id.Number).Number(id.Floor)
}

// ReadCallID reads what [CallID.Append] has written.
func ReadCallID(r *wire.Reader) CallID {
	return CallID{Caller: plan.Process(r.Number()), Number: r.Number(), Floor: r.Number()}
}

// A Receipt is the answer to a call. It is copied with the call's change, so that the next server
// knows what has become of the call (rule T7).
type Receipt struct {
	CallID
	Answer []byte
}

func (r Receipt) appendTo(b wire.Buffer) wire.Buffer { return r.CallID.Append(b).Bytes(r.Answer) }

func readReceipt(r *wire.Reader) Receipt {
	return Receipt{CallID: ReadCallID(r), Answer: slices.Clone(r.Bytes())}
}

// Receipts has the receipts that callers may still ask for. The zero value is empty.
type Receipts struct {
	byCaller map[plan.Process]*account
	bytes    int
}

// An account has the receipts of one caller.
type account struct {
	floor    uint64
	changed  Instant
	receipts []Receipt
}

// Find returns the answer to a call, if it has one. isOutdated says that its caller has given it up.
func (all *Receipts) Find(id CallID) (answer []byte, isOutdated bool) {
	a := all.byCaller[id.Caller]
	if a == nil {
		return nil, false
	}
	for _, r := range a.receipts {
		if r.Number == id.Number {
			return r.Answer, false
		}
	}
	return nil, id.Number < a.floor
}

func (all *Receipts) add(r Receipt, now Instant) {
	a := all.byCaller[r.Caller]
	if a == nil {
		if all.byCaller == nil {
			all.byCaller = make(map[plan.Process]*account)
		}
		a = new(account)
		all.byCaller[r.Caller] = a
	}
	a.floor = max(a.floor, r.Floor)
	a.changed = now
	a.receipts = slices.DeleteFunc(a.receipts, func(old Receipt) bool {
		if old.Number >= a.floor {
			return false
		}
		all.bytes -= receiptBytes + len(old.Answer)
		return true
	})
	a.receipts = append(a.receipts, r)
	all.bytes += receiptBytes + len(r.Answer)
}

// Expire forgets the callers that have changed nothing for [ReceiptTime].
func (all *Receipts) Expire(now Instant) {
	maps.DeleteFunc(all.byCaller, func(_ plan.Process, a *account) bool {
		if now-a.changed < ReceiptTime {
			return false
		}
		for _, r := range a.receipts {
			all.bytes -= receiptBytes + len(r.Answer)
		}
		return true
	})
}

func (all *Receipts) clone() Receipts {
	cloned := Receipts{byCaller: maps.Clone(all.byCaller), bytes: all.bytes}
	for caller, a := range cloned.byCaller {
		cloned.byCaller[caller] = &account{floor: a.floor, changed: a.changed, receipts: slices.Clone(a.receipts)}
	}
	return cloned
}

func (all *Receipts) appendTo(b wire.Buffer, now Instant) wire.Buffer {
	for _, a := range all.byCaller {
		for _, r := range a.receipts {
			r.Floor = min(a.floor, r.Number)
			b = r.appendTo(b.Flag(true)).Signed(int64(a.changed - now))
		}
	}
	return b.Flag(false)
}

func readReceipts(r *wire.Reader, now Instant) (all Receipts) {
	for r.Flag() {
		receipt := readReceipt(r)
		all.add(receipt, now+Instant(r.Signed()))
	}
	return all
}
