package absence

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// This file holds the client and the server side of the request that asks what happened to a list of members (rule A4).
//
//	question  forFates u8 | milliseconds since the return u64 | identity…
//	answer    (fate u8 | version of the metadata uvarint)…

// forFates is the first byte of the request, which identifies its type. Package replication uses the lower values.
const forFates = 7

// maxAsked is how many members one question names.
const maxAsked = 2048

// A fate is what a witness knows of the member at an address.
type fate uint8

const (
	fateUnknown fate = iota // The witness does not list the member.
	fateActive
	fateDown
	fateLeft
	fateDoubted // The witness cannot tell, because it doubts the member too, or may have its list from the caller.
	numFates
)

type fateReport struct {
	fate     fate
	metadata uint64 // The version of the metadata is zero unless the witness knows the same identity.
}

var (
	errMalformed = errors.New("malformed question or answer about members")
	errNoList    = errors.New("the member does not have the member list yet")
)

// IsQuestion reports whether a call is for [Checker.Answer].
func IsQuestion(call []byte) bool { return len(call) > 0 && call[0] == forFates }

type question struct {
	returned time.Duration // The caller began to doubt the members this long ago.
	ids      []swim.ID
}

func (q question) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{forFates}, uint64(q.returned.Milliseconds()))
	for _, id := range q.ids {
		b = link.AppendID(b, id)
	}
	return b
}

func readQuestion(call []byte) (q question, err error) {
	if len(call) < 1+8 || binary.BigEndian.Uint64(call[1:]) > uint64(loop.Century.Milliseconds()) {
		return q, errMalformed
	}
	q.returned = time.Duration(binary.BigEndian.Uint64(call[1:])) * time.Millisecond
	for rest := call[1+8:]; len(rest) > 0; {
		id, after, ok := link.ReadID(rest)
		if !ok || len(q.ids) == maxAsked {
			return question{}, errMalformed
		}
		q.ids = append(q.ids, id)
		rest = after
	}
	return q, nil
}

func (r fateReport) append(b []byte) []byte {
	return binary.AppendUvarint(append(b, byte(r.fate)), r.metadata)
}

func readAnswer(answer []byte, count int) ([]fateReport, error) {
	reports := make([]fateReport, 0, count)
	for len(answer) > 0 && len(reports) < count {
		metadata, size := binary.Uvarint(answer[1:])
		if size <= 0 || fate(answer[0]) >= numFates {
			return nil, errMalformed
		}
		reports = append(reports, fateReport{fate(answer[0]), metadata})
		answer = answer[1+size:]
	}
	if len(reports) < count || len(answer) > 0 {
		return nil, errMalformed
	}
	return reports, nil
}

// Answer answers the question of a member that has returned. Any goroutine but the loop may call it.
func (c *Checker) Answer(call []byte) (answer []byte, err error) {
	q, err := readQuestion(call)
	if err != nil {
		return nil, err
	}
	err = c.loop.DoErr(func() error {
		// Without the list, we can only vouch for departures.
		hasList := c.cfg.HasList()
		if !hasList && !slices.ContainsFunc(q.ids, func(id swim.ID) bool { return c.reportOn(id, false).fate == fateLeft }) {
			return errNoList
		}
		doubted := make(map[swim.Addr]bool)
		for m := range c.core.Doubted() {
			doubted[m.ID.Addr()] = true
		}
		isLate := c.loop.Clock().Sub(c.listSince) < q.returned
		for _, id := range q.ids {
			r := c.reportOn(id, doubted[id.Addr()])
			if (r.fate == fateUnknown && isLate) || (r.fate != fateLeft && !hasList) {
				r.fate = fateDoubted
			}
			answer = r.append(answer)
		}
		return nil
	})
	return answer, err
}

// reportOn returns what we know of an identity, or of its successor.
func (c *Checker) reportOn(id swim.ID, isDoubted bool) (r fateReport) {
	m, isKnown := c.core.Member(id.Addr())
	_, isListed := c.cfg.Since(id.Addr())
	if m.ID == id {
		r.metadata = m.Metadata
	}
	switch {
	case id.Addr() == c.core.Self().ID.Addr():
		r.fate = fateActive
	case !isKnown:
		r.fate = fateUnknown
	case isDoubted:
		r.fate = fateDoubted
	case m.Active():
		r.fate = fateActive
	case (!isListed && m.State != swim.Left) || id.Supersedes(m.ID):
		r.fate = fateUnknown
	case m.State == swim.Left:
		r.fate = fateLeft
	default:
		r.fate = fateDown
	}
	return r
}

// askAll asks one witness after another about the members that are still doubted, and reports whether the inquiry is
// over. called is when the first members were asked for their lists.
func (c *Checker) askAll(ctx context.Context, q *inquiry, witnesses []swim.ID, called time.Time) (isOver bool) {
	var elder swim.ID
	var hadList, isCutOff bool
	c.loop.DoIfOpen(func() {
		elder = c.elder(q)
		hadList = c.cfg.HasList()
		isCutOff = c.mayBeCutOff(q)
	})
	isLastCall := q.crashedAmong != nil && hadList && !isCutOff // The new list shows who runs.
	if elder != (swim.ID{}) {
		witnesses = slices.Insert(slices.DeleteFunc(witnesses, func(id swim.ID) bool { return id == elder }), 0, elder)
	}
	var unknown []swim.ID
	isAnswered := false
	haveLeft := false
	for _, witness := range witnesses {
		var doubted []swim.Member[swim.ID]
		c.loop.DoIfOpen(func() { doubted = slices.Collect(c.core.Doubted()) })
		if len(doubted) == 0 && (q.crashedAmong == nil || !isCutOff) {
			c.loop.DoIfOpen(func() { c.dismissMissing(q) })
			return true
		}
		since := called
		if witness == elder && !q.crashedAmong[elder] {
			since = called.Add(-c.forgetAfter) // The elder's age may come from a wrong clock, so it must vouch for this time itself.
		}
		reports, err := c.ask(ctx, witness, doubted, since)
		if err != nil {
			c.loop.LogDropped(err)
			continue
		}
		isAnswered = true
		c.loop.DoIfOpen(func() { unknown = c.apply(doubted, reports, witness == elder || !isCutOff) })
		if len(unknown) > 0 {
			haveLeft = q.crashedAmong == nil || witness == elder
			// The witness may have started a cluster of its own, so the other members that we contacted get time to answer.
			c.sleep(ctx, c.roundTrip-time.Since(called))
			break
		}
	}
	if !isAnswered && !isLastCall {
		return false
	}
	if len(unknown) > 0 || isLastCall {
		_ = c.loop.Await(ctx, func() bool { return !c.core.Reading() }) // The next step notices the end of the context.
	}
	c.loop.DoIfOpen(func() {
		if ctx.Err() != nil {
			return
		}
		c.dismissUnknown(unknown, haveLeft)
		if isLastCall {
			c.dismissMissing(q)
		}
		q.isPending = q.isPending && (!c.cfg.HasList() || (q.crashedAmong != nil && !hadList))
		isOver = isLastCall || (q.crashedAmong == nil && !c.hasActiveDoubts())
	})
	return isOver
}

func (c *Checker) ask(ctx context.Context, witness swim.ID, members []swim.Member[swim.ID], called time.Time) (all []fateReport, err error) {
	ctx, cancel := context.WithTimeout(ctx, patiencePeriods*c.period)
	defer cancel()
	theirs, err := c.cfg.Features.Of(ctx, witness)
	if err != nil {
		return nil, err
	}
	if !theirs.Has(feature.Fates) {
		return slices.Repeat([]fateReport{{fate: c.askOlder(ctx, witness, called)}}, len(members)), nil
	}
	for some := range slices.Chunk(members, maxAsked) {
		q := question{returned: time.Since(called)}
		for _, m := range some {
			q.ids = append(q.ids, m.ID)
		}
		answer, err := c.cfg.Call(ctx, witness, q.encode(), 2*len(some))
		if err != nil {
			return nil, err
		}
		reports, err := readAnswer(answer, len(some))
		if err != nil {
			return nil, err
		}
		all = append(all, reports...)
	}
	return all, nil
}

// askOlder asks a member of an older release for its list, and returns the fate of the members that are still doubted
// afterwards. That list has all members that it knows or remembers.
func (c *Checker) askOlder(ctx context.Context, witness swim.ID, called time.Time) fate {
	if time.Since(called) >= c.forgetAfter {
		return fateDoubted // The witness cannot say how long it has run, and our clock may be wrong.
	}
	if witness.Generation() > c.loop.Wire().Generation(c.cfg.Now().Add(-time.Since(called))) {
		return fateDoubted // The witness started after our return, and may have its list from us.
	}
	c.loop.DoIfOpen(func() { c.loop.LogDropped(c.core.Announce(witness, c.loop.Outbox())) })
	c.sleep(ctx, c.roundTrip)
	return fateUnknown
}

// apply applies a witness's reports, and returns the members that the witness does not know. Reports that a member is down are
// ignored unless trustsVerdicts is set, because the witness may be cut off together with this node.
func (c *Checker) apply(members []swim.Member[swim.ID], reports []fateReport, trustsVerdicts bool) (unknown []swim.ID) {
	var records, departures []swim.Update[swim.ID]
	var misjudged []swim.ID
	for i, m := range members {
		m.Metadata = max(m.Metadata, reports[i].metadata)
		switch reports[i].fate {
		case fateActive:
			m.State = swim.Alive
			records = append(records, swim.Update[swim.ID]{Member: m})
		case fateLeft:
			m.State = swim.Left
			departures = append(departures, swim.Update[swim.ID]{Member: m})
		case fateDown:
			wasDoubted := trustsVerdicts && c.core.Dismiss(m.ID, false, c.loop.Outbox())
			if wasDoubted && !m.Active() { // We list it with a verdict of our own, as if it had fallen silent with the others.
				misjudged = append(misjudged, m.ID)
			}
		case fateUnknown:
			unknown = append(unknown, m.ID)
		default: // The witness cannot tell.
		}
	}
	c.loop.LogDropped(c.core.Apply(slices.Values(records), false, c.loop.Outbox()))
	// Other members may have missed these departures too. They do not gossip about doubted members, so nobody corrects them.
	c.loop.LogDropped(c.core.Apply(slices.Values(departures), true, c.loop.Outbox()))
	c.cfg.Disown(misjudged)
	return unknown
}

func (c *Checker) hasActiveDoubts() bool {
	return slices.ContainsFunc(slices.Collect(c.core.Doubted()), swim.Member[swim.ID].Active)
}

// mayBeCutOff reports whether at least half of the members are still missing since the node crashed. It cannot tell a
// power cut from a partition then, so it has to keep their endpoints.
func (c *Checker) mayBeCutOff(q *inquiry) bool {
	doubted := 0
	for m := range c.core.Doubted() {
		if m.Active() {
			doubted++
		}
	}
	missing := doubted
	for id := range q.crashedAmong {
		if m, _ := c.core.Member(id.Addr()); m.ID == id && m.State == swim.Down {
			missing++
		}
	}
	return q.crashedAmong != nil && missing >= 1+c.core.NumActive()-doubted
}

// elder returns a member that would know if another one had failed since this node crashed, or zero. It has run since
// before the crash, or for as long as members are remembered. After a power cut there is none.
func (c *Checker) elder(q *inquiry) swim.ID {
	if q.crashedAmong == nil {
		return swim.ID{}
	}
	doubted := make(map[swim.ID]bool)
	for m := range c.core.Doubted() {
		doubted[m.ID] = true
	}
	longAgo := c.loop.Wire().Generation(c.cfg.Now().Add(-c.forgetAfter))
	var elder swim.ID
	for m := range c.core.Active() {
		if doubted[m.ID] || (!q.crashedAmong[m.ID] && m.ID.Generation() >= longAgo) {
			continue
		}
		if slices.Contains(q.witnesses, m.ID) {
			return m.ID // It is known to answer.
		}
		elder = m.ID
	}
	return elder
}

// dismissMissing gives up on the members that have not returned since the node crashed. They stay listed as down.
func (c *Checker) dismissMissing(q *inquiry) {
	saved := slices.Collect(maps.Keys(q.crashedAmong))
	for _, id := range saved {
		c.core.Dismiss(id, false, c.loop.Outbox())
	}
	c.cfg.Disown(saved)
}

// dismissUnknown dismisses the members that no witness knows, if still doubted. Unless haveLeft is set, they stay listed as down.
func (c *Checker) dismissUnknown(unknown []swim.ID, haveLeft bool) {
	var dismissed []swim.ID
	for _, id := range unknown {
		wasDoubted := c.core.Dismiss(id, haveLeft, c.loop.Outbox())
		if wasDoubted {
			dismissed = append(dismissed, id)
		}
	}
	if haveLeft {
		c.cfg.Unlist(dismissed)
	} else {
		c.cfg.Disown(dismissed)
	}
}
