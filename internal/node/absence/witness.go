package absence

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// This file holds the client and the server side of the request that asks what happened to a list
// of members (rule A4).
//
//	question  forFates u8 | milliseconds since the return u64 | identity…
//	answer    (fate u8 | version of the metadata uvarint)…

// forFates is the first byte of the request, which identifies its type. Package replication uses
// the lower values.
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
func IsQuestion(call []byte) bool {
	return len(call) > 0 && (call[0] == forFates || call[0] == forFailures)
}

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

// Answer answers the question of a member that has started or returned. Any goroutine but the loop
// may call it.
func (c *Checker) Answer(call []byte) (answer []byte, err error) {
	if len(call) > 0 && call[0] == forFailures {
		return c.answerFailures()
	}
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
