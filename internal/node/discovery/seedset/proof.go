package seedset

import (
	"errors"
	"fmt"
	"iter"
	"syscall"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/stream"
)

// MissingProof returns the reasons why the seeds do not rule out a cluster that the node at self
// has not met. It is empty if every lookup has succeeded, self is listed, and every other address
// has refused a connection or leads to a member, as reported by isFound. Unlike with [Set.Status],
// a timeout never counts as proof.
//
// The seeds are meant to list every member, so an answer that lacks self is outdated and may lack
// other members too.
func (all Set) MissingProof(self swim.Addr, isFound func(*Contact) bool) *Status {
	t := &Status{}
	for describe := range all.doubts(self, isFound) {
		describe(t)
	}
	return t
}

// LacksProof reports whether [Set.MissingProof] has any reason. It builds no text, because a node
// that is alone asks in each turn of its loop.
func (all Set) LacksProof(self swim.Addr, isFound func(*Contact) bool) bool {
	for range all.doubts(self, isFound) {
		return true
	}
	return false
}

// A doubt adds to a status one reason why the seeds do not rule out a cluster.
type doubt func(*Status)

func (all Set) doubts(self swim.Addr, isFound func(*Contact) bool) iter.Seq[doubt] {
	return func(yield func(doubt) bool) {
		for _, d := range all.doubtsOfList(self) {
			if !yield(d) {
				return
			}
		}
		for c := range all.others() {
			mayHide := !c.hasRefused() && !isFound(c) && c.isEncodable()
			if mayHide && !yield(c.describeDoubt) {
				return
			}
		}
	}
}

// doubtsOfList returns the reasons why the seeds may not list every member.
func (all Set) doubtsOfList(self swim.Addr) (doubts []doubt) {
	if len(all) == 0 {
		return []doubt{func(t *Status) { t.add("seeds", "none is configured") }}
	}
	listsSelf := false
	for _, s := range all {
		doubts = appendLookupDoubt(doubts, s.Name, &s.Attempt, s.omitted)
		for _, h := range s.Hosts {
			doubts = appendLookupDoubt(doubts, h.Name, &h.Attempt, h.omitted)
			listsSelf = listsSelf || h.ListsSelf
		}
	}
	if len(doubts) > 0 || listsSelf {
		return doubts
	}
	return []doubt{func(t *Status) {
		for _, s := range all {
			t.add(s.Name, fmt.Sprintf("this member's address %v is not listed, so the list is outdated or incomplete", self))
		}
	}}
}

// appendLookupDoubt appends a doubt unless the lookup of a source or host has a complete answer.
func appendLookupDoubt(doubts []doubt, name string, lookup *Attempt, omitted int) []doubt {
	switch {
	case !lookup.Answered || lookup.Err != nil:
		return append(doubts, func(t *Status) { t.add(name, notFound(*lookup)) })
	case omitted > 0:
		return append(doubts, func(t *Status) {
			t.add(name, fmt.Sprintf("it lists more than can be checked at once, and %d entries were left out", omitted))
		})
	}
	return doubts
}

func (c *Contact) describeDoubt(t *Status) {
	t.IsStranger = t.IsStranger || c.isStranger()
	t.add(c.ID.Addr().String(), c.whyInconclusive())
}

// hasRefused reports whether the machine at the address said that no process listens there. A
// firewall that rejects the connection may hide a running member.
func (c *Contact) hasRefused() bool {
	return errors.Is(c.Err, syscall.ECONNREFUSED) && !errors.Is(c.Err, stream.ErrRejected)
}

// whyInconclusive returns why an address that has not refused may hide a cluster.
func (c *Contact) whyInconclusive() string {
	switch {
	case c.Member != (swim.ID{}) && c.Err != nil && c.refusal() == "":
		return "it has answered before, but is silent now"
	case isTimeout(c.Err) && !c.isOutOfReach():
		return "silent (" + c.reason() + ")"
	}
	return c.reason()
}
