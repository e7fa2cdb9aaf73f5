package store

import (
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// A Copy is one host's copy of a part.
type Copy struct {
	Entries  Entries
	Receipts Receipts
	// Position is the latest change. Two copies at the same position are equal.
	Position Dot
	History  History
	Gap      Gap
	// Doubt is the [plan.Plan.Doubt] that the copy has taken into account.
	Doubt plan.Term
	// Broken is when the copy last lost track of earlier calls, or zero. A gap began then at the
	// latest.
	Broken Instant

	// NextExpiry is not later than the first expiry of an entry. It is zero if none expires.
	NextExpiry Instant
}

// A Gap says that keys may be missing from a copy.
type Gap struct {
	Until Instant   // From then on, a missing key counts as absent.
	Lost  plan.Loss // One of these copies can close the gap.
}

// HasGap reports whether a missing key may have been lost.
func (c *Copy) HasGap(now Instant) bool { return now < c.Gap.Until }

// Bytes returns the memory that the entries of a copy need. The copy may be nil.
func (c *Copy) Bytes() int {
	if c == nil {
		return 0
	}
	return c.Entries.Bytes()
}

// AnswerBytes returns the memory that [Receipts.DropAnswers] can free. The copy may be nil.
func (c *Copy) AnswerBytes() int {
	if c == nil {
		return 0
	}
	return c.Receipts.answerBytes
}

// A Change is one step from a position of a copy to the next.
type Change struct {
	Effect  Effect
	Entry   Entry   // A removal has only the key.
	Receipt Receipt // Its caller is zero unless a call has caused the change.
}

// An Effect says what a change does to its entry.
type Effect uint8

// The effects of a change.
const (
	NoEffect Effect = iota
	Put
	Remove
)

// Next returns the position after the next change of a term.
func (c *Copy) Next(term plan.Term) Dot { return Dot{Term: term, Number: c.Position.Number + 1} }

// Apply makes the next change of a term.
func (c *Copy) Apply(term plan.Term, change Change, now Instant) {
	c.Position = c.Next(term)
	switch change.Effect {
	case Put:
		c.put(c.dated(change.Entry, now))
		c.History.note(c.Position)
	case Remove:
		c.Entries.Delete(change.Entry.Key)
		c.History.note(c.Position)
	case NoEffect:
	}
	if change.Receipt.Caller != 0 {
		c.Receipts.add(change.Receipt, now)
	}
}

func (c *Copy) put(e Entry) {
	c.Entries.Put(e)
	if e.Expires != 0 && (c.NextExpiry == 0 || e.Expires < c.NextExpiry) {
		c.NextExpiry = e.Expires
	}
}

// Expired returns up to most keys whose time is over, which the caller must remove.
func (c *Copy) Expired(now Instant, most int) (keys [][]byte) {
	if c.NextExpiry == 0 || now < c.NextExpiry {
		return nil
	}
	c.NextExpiry = 0
	for e := range c.Entries.All() {
		switch {
		case e.HasExpired(now) && len(keys) < most:
			keys = append(keys, slices.Clone(e.Key))
		case e.Expires != 0 && (c.NextExpiry == 0 || e.Expires < c.NextExpiry):
			c.NextExpiry = e.Expires
		}
	}
	return keys
}

// Clone returns a copy that shares nothing that changes.
func (c *Copy) Clone() *Copy {
	cloned := *c
	cloned.Entries = c.Entries.clone()
	cloned.Receipts = c.Receipts.clone()
	cloned.History.latest = slices.Clone(c.History.latest)
	return &cloned
}

// Append appends a change for another host.
func (c Change) Append(b wire.Buffer, now Instant) wire.Buffer {
	b = b.Count(int(c.Effect))
	if c.Effect != NoEffect {
		b = c.Entry.appendTo(b, now)
	}
	return c.Receipt.appendTo(b)
}

// ReadChange reads what [Change.Append] has written.
func ReadChange(r *wire.Reader, now Instant) Change {
	c := Change{Effect: Effect(r.Below(int(Remove) + 1))}
	if c.Effect != NoEffect {
		c.Entry = readEntry(r, now)
	}
	if c.Entry.isListOfAges() {
		r.Fail()
	}
	c.Receipt = readReceipt(r)
	return c
}

// Append appends a dot.
func (d Dot) Append(b wire.Buffer) wire.Buffer { return b.Number(uint64(d.Term)).Number(d.Number) }

// ReadDot reads what [Dot.Append] has written.
func ReadDot(r *wire.Reader) Dot { return Dot{Term: plan.Term(r.Number()), Number: r.Number()} }

// Snapshot returns the whole copy, for another host.
func (c *Copy) Snapshot(now Instant) []byte {
	b := make(wire.Buffer, 0, c.Bytes()+c.AnswerBytes()+64)
	b = c.History.Append(c.Position.Append(b)).Number(uint64(c.Doubt))
	b = c.Gap.Lost.Append(appendInstant(b, c.Gap.Until, now))
	b = c.Receipts.appendTo(appendInstant(b, c.Broken, now), now)
	if ages := c.listOfAges(now); ages.isListOfAges() {
		b = ages.appendTo(b.Count(1+c.Entries.Len()), now)
	} else {
		b = b.Count(c.Entries.Len())
	}
	for e := range c.Entries.All() {
		e.Written = 0
		b = e.appendTo(b, now)
	}
	return b
}

// ReadSnapshot returns the copy that [Copy.Snapshot] has written.
func ReadSnapshot(snapshot []byte, now Instant) (*Copy, error) {
	r := wire.NewReader(snapshot)
	c := &Copy{Position: ReadDot(&r), History: ReadHistory(&r), Doubt: plan.Term(r.Number())}
	c.Gap = Gap{Until: readInstant(&r, now), Lost: plan.ReadLoss(&r)}
	c.Broken = readInstant(&r, now)
	c.Receipts = readReceipts(&r, now)
	count := r.Count()
	c.Entries.rebuild(count)
	var ages wire.Reader
	for i := 0; i < count && r.Err() == nil; i++ {
		switch e := readEntry(&r, now); {
		case e.isListOfAges():
			ages = wire.NewReader(e.Value)
		case ages.HasMore():
			e.Written = now - Instant(ages.Signed())
			c.put(e)
		default:
			c.put(c.dated(e, now))
		}
	}
	if r.HasMore() {
		r.Fail()
	}
	return c, r.Err()
}

// appendInstant appends an instant that may be zero.
func appendInstant(b wire.Buffer, at, now Instant) wire.Buffer {
	if at == 0 {
		return b.Flag(false)
	}
	return b.Flag(true).Signed(int64(at - now))
}

func readInstant(r *wire.Reader, now Instant) Instant {
	if !r.Flag() {
		return 0
	}
	return now + Instant(r.Signed())
}
