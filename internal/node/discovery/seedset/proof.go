package seedset

import (
	"errors"
	"fmt"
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
	if len(all) == 0 {
		t.add("seeds", "none is configured")
		return t
	}
	listsSelf, isAnswered := false, true
	for _, s := range all {
		isAnswered = t.checkLookup(s.Name, s.Attempt, s.omitted) && isAnswered
		for _, h := range s.Hosts {
			isAnswered = t.checkLookup(h.Name, h.Attempt, h.omitted) && isAnswered
			listsSelf = listsSelf || h.ListsSelf
		}
	}
	if isAnswered && !listsSelf {
		for _, s := range all {
			t.add(s.Name, fmt.Sprintf("this member's address %v is not listed, so the list is outdated or incomplete", self))
		}
	}
	for _, s := range all {
		for _, c := range s.Others() {
			if !c.hasRefused() && !isFound(c) {
				t.IsStranger = t.IsStranger || c.isStranger()
				t.add(c.ID.Addr().String(), c.whyInconclusive())
			}
		}
	}
	return t
}

// checkLookup reports whether the lookup of a source or host has given a complete answer, and
// otherwise records why not.
func (t *Status) checkLookup(name string, lookup Attempt, omitted int) bool {
	switch {
	case !lookup.Answered || lookup.Err != nil:
		t.add(name, notFound(lookup))
	case omitted > 0:
		t.add(name, fmt.Sprintf("it lists more than can be checked at once, and %d entries were left out", omitted))
	default:
		return true
	}
	return false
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
