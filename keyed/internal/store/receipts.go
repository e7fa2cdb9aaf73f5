package store

import (
	"maps"
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

const (
	// AnswerTime is how long the answers to a caller outlast its latest change. A call lasts for at
	// most 30 seconds, and the rest allows for the rates of two clocks.
	AnswerTime Instant = 35 * 1000
	// ReceiptTime is how long a part remembers which calls of a caller are over. An attempt that the
	// network has held up may arrive long after its caller has stopped waiting, and must not run
	// again.
	ReceiptTime Instant = 5 * 60 * 1000

	// MaxReceipts is how many receipts a part keeps.
	MaxReceipts = 8192
	// SmallAnswer is the size up to which an answer is kept with its receipt, since dropping it would
	// free next to nothing.
	SmallAnswer = 32
)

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

// answerBytes returns the memory that dropping the answer would free.
func (r Receipt) answerBytes() int {
	if len(r.Answer) <= SmallAnswer {
		return 0
	}
	return len(r.Answer)
}

func readReceipt(r *wire.Reader) Receipt {
	return Receipt{CallID: ReadCallID(r), Answer: slices.Clone(r.Bytes())}
}

// Receipts has the receipts that callers may still ask for. The zero value is empty.
type Receipts struct {
	byCaller    map[plan.Process]*account
	count       int
	answerBytes int // It leaves out the small answers.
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

// HasRoom reports whether the receipt of a call would stay within [MaxReceipts].
func (all *Receipts) HasRoom(id CallID) bool {
	if all.count < MaxReceipts {
		return true
	}
	a := all.byCaller[id.Caller]
	return a != nil && slices.ContainsFunc(a.receipts, func(r Receipt) bool { return r.Number < id.Floor })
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
	a.changed = now
	all.raiseFloor(a, r.Floor)
	a.receipts = append(a.receipts, r)
	all.count++
	all.answerBytes += r.answerBytes()
}

// raiseFloor drops the receipts of the calls below a number, which count as given up from now on.
func (all *Receipts) raiseFloor(a *account, floor uint64) {
	a.floor = max(a.floor, floor)
	a.receipts = slices.DeleteFunc(a.receipts, func(old Receipt) bool {
		if old.Number >= a.floor {
			return false
		}
		all.count--
		all.answerBytes -= old.answerBytes()
		return true
	})
}

// Expire drops what callers can no longer ask for. After [AnswerTime], a caller keeps only its last
// receipt, in which a small stand-in replaces the answer. After [ReceiptTime], it is forgotten.
func (all *Receipts) Expire(now Instant, standIn []byte) {
	for caller, a := range all.byCaller {
		switch idle := now - a.changed; {
		case idle >= ReceiptTime:
			all.dropAnswers(a, 0, standIn)
			all.count -= len(a.receipts)
			delete(all.byCaller, caller)
		case idle >= AnswerTime:
			all.raiseFloor(a, a.lastNumber())
			all.dropAnswers(a, 0, standIn)
		}
	}
}

// DropAnswers replaces the oldest answers with a small stand-in, until that has freed some bytes.
// Their receipts stay, so that their calls do not run again.
func (all *Receipts) DropAnswers(bytes int, standIn []byte) {
	for kept := max(all.answerBytes-bytes, 0); all.answerBytes > kept; {
		var oldest *account
		for _, a := range all.byCaller {
			if (oldest == nil || a.changed < oldest.changed) && a.hasLargeAnswer() {
				oldest = a
			}
		}
		all.dropAnswers(oldest, kept, standIn)
	}
}

func (a *account) lastNumber() (last uint64) {
	for _, r := range a.receipts {
		last = max(last, r.Number)
	}
	return last
}

func (a *account) hasLargeAnswer() bool {
	return slices.ContainsFunc(a.receipts, func(r Receipt) bool { return r.answerBytes() > 0 })
}

// dropAnswers replaces the answers of one caller, for as long as all answers take more than kept.
func (all *Receipts) dropAnswers(a *account, kept int, standIn []byte) {
	for i, r := range a.receipts {
		if all.answerBytes > kept && r.answerBytes() > 0 {
			all.answerBytes -= r.answerBytes()
			a.receipts[i].Answer = standIn
		}
	}
}

func (all *Receipts) clone() Receipts {
	cloned := Receipts{byCaller: maps.Clone(all.byCaller), count: all.count, answerBytes: all.answerBytes}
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
