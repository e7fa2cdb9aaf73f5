// Package seedset tracks the state of a node's seeds: each source returns host names, each host
// resolves to addresses, and a member may answer at each address. The package limits their number,
// and explains why no seed has answered. The caller performs the lookups and requests, and must use
// the package from one goroutine.
package seedset

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// Limits of the addresses that sources return.
const (
	MaxAddresses = 64  // MaxAddresses applies to each source, and to each host name.
	MaxSeeds     = 512 // MaxSeeds applies to all sources together.
)

// Timeout is how long a seed has to answer before it counts as silent.
const Timeout = 10 * time.Second

// A Set is a list of seed sources that share the limit MaxSeeds.
type Set []*Source

// A Source holds the hosts that one seed provider has returned.
type Source struct {
	Attempt
	Name    string
	Hosts   []*Host
	omitted int // omitted counts the hosts of the last answer that found no room and are not known to be members.
}

// A Host is a "host:port" that a source named.
type Host struct {
	Attempt
	Name     string
	Contacts []*Contact
	// ListsSelf says that the host resolves to this node's address, for which Contacts has no
	// entry.
	ListsSelf bool
	omitted   int  // omitted counts the addresses that found no room and are not known to be members.
	looking   bool // A lookup is in progress.
}

// A Contact is an address of a host. Its Attempt is the latest stream to that address. An attempt
// without an error means that a node accepted the stream, but does not let us join.
type Contact struct {
	Attempt
	ID      swim.ID
	Member  swim.ID // Member has answered here with our credentials. It may advertise another address.
	IsSelf  bool    // The address leads to this node.
	IsGone  bool    // The host no longer resolves to this address.
	IsAsked bool
	// IsBeyondLoopback says that our own address is a loopback address, and this one is not.
	IsBeyondLoopback bool
	// Source is the local address from which we send to the contact, if it differs from our
	// advertised address.
	Source netip.Addr
}

// IsService reports whether the address leads to a member that advertises another address, as a
// load balancer does.
func (c *Contact) IsService() bool { return c.Member != (swim.ID{}) && c.Member.Addr() != c.ID.Addr() }

func (c *Contact) isRunning() bool {
	return c.Member != (swim.ID{}) || (c.Answered && c.Err == nil) || c.refusal() != ""
}

// isStranger reports whether the node at the address has another cluster name or encryption key.
func (c *Contact) isStranger() bool {
	return c.isRunning() && c.Member == (swim.ID{}) && c.refusal() == ""
}

// refusal returns why the transport cannot talk to the node at the address, if it knows.
func (c *Contact) refusal() string {
	why, _ := errors.AsType[tcplink.Refusal](c.Err)
	return why.Text
}

// isOutOfReach reports whether the contact is on another machine, which cannot answer our loopback
// address. A contact on this machine would have answered or refused.
func (c *Contact) isOutOfReach() bool {
	return c.IsBeyondLoopback && !c.isRunning() && !errors.Is(c.Err, syscall.ECONNREFUSED)
}

// An Attempt holds the latest result of a lookup or connection that is retried.
type Attempt struct {
	Since    swim.Instant // Since is the time of the first try.
	Answered bool
	Err      error
}

// Answer notes a result.
func (a *Attempt) Answer(err error) {
	a.Answered = true
	a.Err = err
}

// open reports whether the result may still change in time. A name server that fails, a missing
// file or a network without a route do not prove that there is no member.
func (a *Attempt) open(now swim.Instant) bool {
	known := a.Answered && (a.Err == nil || isNotFound(a.Err) || errors.Is(a.Err, syscall.ECONNREFUSED) || errors.Is(a.Err, swim.ErrEncode))
	return !known && now.Sub(a.Since) < Timeout
}

// TakeNames records the host names that a source returned, and returns the hosts to look up. If
// there are too many, those for which isMember is true are left out first.
func (s *Source) TakeNames(names []string, err error, now swim.Instant, isMember func(name string) bool) []*Host {
	s.Answer(err)
	if err == nil {
		names, s.omitted = choose(names, MaxAddresses, isMember)
		before := s.Hosts
		s.Hosts = nil
		for _, name := range names {
			called := func(h *Host) bool { return h.Name == name }
			if slices.ContainsFunc(s.Hosts, called) {
				continue
			}
			h := &Host{Name: name, Attempt: Attempt{Since: now}}
			if i := slices.IndexFunc(before, called); i >= 0 {
				h = before[i]
			}
			s.Hosts = append(s.Hosts, h)
		}
		for _, h := range before {
			if !slices.Contains(s.Hosts, h) {
				h.move(nil)
			}
		}
	}
	var look []*Host
	for _, h := range s.Hosts {
		if !h.looking {
			h.looking = true
			look = append(look, h)
		}
	}
	return look
}

// TakeAddresses records the addresses that a host resolved to, up to the set's capacity. Addresses
// for which isMember is true are left out first.
func (all Set) TakeAddresses(h *Host, ids []swim.ID, err error, now swim.Instant, isMember func(swim.ID) bool) {
	h.looking = false
	h.Answer(err)
	if err != nil {
		return // A failed lookup keeps the earlier contacts.
	}
	ids, h.omitted = choose(ids, min(MaxAddresses, MaxSeeds-all.size()+len(h.Contacts)), isMember)
	var next []*Contact
	for _, id := range ids {
		at := func(c *Contact) bool { return c.ID == id }
		if slices.ContainsFunc(next, at) {
			continue
		}
		if i := slices.IndexFunc(h.Contacts, at); i >= 0 {
			next = append(next, h.Contacts[i])
			continue
		}
		next = append(next, &Contact{ID: id, Attempt: Attempt{Since: now}})
	}
	h.move(next)
}

func (h *Host) move(next []*Contact) {
	for _, c := range h.Contacts {
		c.IsGone = !slices.Contains(next, c)
	}
	h.Contacts = next
}

// Others returns the addresses of a source, except our own and any that the wire cannot encode.
func (s *Source) Others() []*Contact {
	var all []*Contact
	for _, h := range s.Hosts {
		for _, c := range h.Contacts {
			if !c.IsSelf && c.isEncodable() {
				all = append(all, c)
			}
		}
	}
	return all
}

// isEncodable reports whether the wire format can name the address.
func (c *Contact) isEncodable() bool { return !errors.Is(c.Err, swim.ErrEncode) }

// Sample returns a random subset of limited size. The same elements give the same subset.
func Sample[T comparable](all []T, most int) []T {
	if len(all) <= most {
		return all
	}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b T) int {
		return cmp.Compare(maphash.Comparable(sampleSeed, a), maphash.Comparable(sampleSeed, b))
	})
	return all[:most]
}

// choose returns a sample of limited size that prefers non-members, and the number of non-members
// that it leaves out.
func choose[T comparable](all []T, most int, isMember func(T) bool) (chosen []T, omitted int) {
	if len(all) <= most {
		return all, 0
	}
	var members, others []T
	for _, element := range all {
		if isMember(element) {
			members = append(members, element)
		} else {
			others = append(others, element)
		}
	}
	chosen = Sample(others, most)
	omitted = len(others) - len(chosen)
	return append(chosen, Sample(members, most-len(chosen))...), omitted
}

var sampleSeed = maphash.MakeSeed()

func (all Set) size() (size int) {
	for _, s := range all {
		for _, h := range s.Hosts {
			size += len(h.Contacts)
		}
	}
	return size
}

// Check verifies that the set has at most MaxSeeds addresses.
func (all Set) Check() error {
	if all.size() > MaxSeeds {
		return fmt.Errorf("%d contacts, of at most %d", all.size(), MaxSeeds)
	}
	return nil
}

// AppendSeeds appends the members that the core contacts until they are active. Addresses that
// forward to another address, such as load balancers, are left out, because the core compares
// addresses.
func (all Set) AppendSeeds(ids []swim.ID) []swim.ID {
	for c := range all.others() {
		if c.isEncodable() && !c.IsService() {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// IsSearching reports whether a seed that has not yet led to a member may still do so before its
// timeout.
func (all Set) IsSearching(now swim.Instant, isFound func(*Contact) bool) bool {
	mayLetUsIn := func(c *Contact) bool {
		return !isFound(c) && (c.open(now) || (c.isRunning() && now.Sub(c.Since) < Timeout))
	}
	return slices.ContainsFunc(all, func(s *Source) bool {
		isLookedUp := slices.ContainsFunc(s.Hosts, func(h *Host) bool { return h.open(now) })
		return s.open(now) || isLookedUp || slices.ContainsFunc(s.Others(), mayLetUsIn)
	})
}
