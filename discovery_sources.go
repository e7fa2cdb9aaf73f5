package selkie

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Limits of the addresses that sources return.
const (
	maxAddresses = 64  // of one source, and of one name
	maxSeeds     = 512 // of all sources together
)

// seedTimeout is how long a seed has time to answer before it counts as silent.
const seedTimeout = 10 * time.Second

// A source is a [SeedSource] that is in use.
type source struct {
	SeedSource
	attempt
	ctx    context.Context // until it is replaced, or the node is closed
	end    context.CancelFunc
	askNow chan struct{} // a signal to ask it now
	hosts  []*host
	// joining gets a signal when something was learnt, if the source belongs to a call of Join.
	// Its addresses are no seeds then. Otherwise it is nil.
	joining chan struct{}
}

// A host is a "host:port" that a source named.
type host struct {
	attempt
	name     string
	looking  bool // a lookup is on its way
	contacts []*contact
}

// A contact is an address of a host. Its attempt is a stream to it. No error means that a node
// accepted the stream, but does not let us join.
type contact struct {
	attempt
	id     ID
	member ID   // that answered with our credentials; its own address may be another one
	self   bool // it leads to ourselves
	gone   bool // the host has other addresses by now
	asking bool
}

// isService reports whether the address leads to a member with another address, as that of a load
// balancer does.
func (c *contact) isService() bool { return c.member != (ID{}) && c.member.Addr() != c.id.Addr() }

// An attempt is a lookup or a connection that is tried again, with the result of the last time.
type attempt struct {
	since    swim.Instant // the first time
	answered bool
	err      error
}

func (a *attempt) answer(err error) { a.answered, a.err = true, err }

// open reports whether the result may still change in time. A name server that fails, a missing
// file or a network without a route do not prove that there is no member.
func (a *attempt) open(now swim.Instant) bool {
	known := a.answered && (a.err == nil || isNotFound(a.err) || errors.Is(a.err, syscall.ECONNREFUSED) || errors.Is(a.err, swim.ErrEncode))
	return !known && now.Sub(a.since) < seedTimeout
}

// handleNames takes the answer of a source, and returns the hosts to look up.
func (d *discovery) handleNames(s *source, names []string, err error, now swim.Instant) []*host {
	s.answer(err)
	if err == nil {
		before := s.hosts
		s.hosts = nil
		for _, name := range names {
			called := func(h *host) bool { return h.name == name }
			if slices.ContainsFunc(s.hosts, called) {
				continue
			}
			h := &host{name: name, attempt: attempt{since: now}}
			if i := slices.IndexFunc(before, called); i >= 0 {
				h = before[i]
			}
			s.hosts = append(s.hosts, h)
		}
		for _, h := range before {
			if !slices.Contains(s.hosts, h) {
				h.move(nil)
			}
		}
	}
	var look []*host
	for _, h := range s.hosts {
		if !h.looking {
			h.looking = true
			look = append(look, h)
		}
	}
	return look
}

// handleAddresses takes the answer to the lookup of a host.
func (d *discovery) handleAddresses(h *host, ids []ID, err error, now swim.Instant) {
	h.looking = false
	h.answer(err)
	if err != nil {
		return // the contacts stay
	}
	var next []*contact
	for _, id := range sample(ids, maxSeeds-d.size()+len(h.contacts)) {
		at := func(c *contact) bool { return c.id == id }
		if slices.ContainsFunc(next, at) {
			continue
		}
		if i := slices.IndexFunc(h.contacts, at); i >= 0 {
			next = append(next, h.contacts[i])
			continue
		}
		next = append(next, &contact{id: id, attempt: attempt{since: now}})
	}
	h.move(next)
}

// move replaces the contacts of a host.
func (h *host) move(next []*contact) {
	for _, c := range h.contacts {
		c.gone = !slices.Contains(next, c)
	}
	h.contacts = next
}

// size returns the number of contacts.
func (d *discovery) size() int {
	size := 0
	for _, s := range d.sources {
		for _, h := range s.hosts {
			size += len(h.contacts)
		}
	}
	return size
}

// check verifies the limit of contacts, and that the core has the current seeds.
func (d *discovery) check() error {
	if d.size() > maxSeeds || !slices.Equal(d.seeds(), d.coreSeeds) {
		return violation("%d contacts have the seeds %v, and the core has %v", d.size(), d.seeds(), d.coreSeeds)
	}
	return nil
}

// lasting returns the sources that do not belong to a call of Join.
func (d *discovery) lasting() []*source {
	return slices.DeleteFunc(slices.Clone(d.sources), func(s *source) bool { return s.joining != nil })
}

// seeds returns the members that the core contacts until they are active. Services are not among
// them, because the core compares addresses.
func (d *discovery) seeds() []ID {
	var all []ID
	for _, s := range d.lasting() {
		for _, c := range s.others() {
			if !c.isService() {
				all = append(all, c.id)
			}
		}
	}
	return all
}

// others returns the addresses of a source, except our own and any that the wire cannot encode.
func (s *source) others() []*contact {
	var all []*contact
	for _, h := range s.hosts {
		for _, c := range h.contacts {
			if !c.self && !errors.Is(c.err, swim.ErrEncode) {
				all = append(all, c)
			}
		}
	}
	return all
}

// heardFrom notes that a packet came from an address, on a wire without messages. Only calls of
// Join need it.
func (d *discovery) heardFrom(at ID) {
	for _, s := range d.sources {
		if s.joining == nil {
			continue
		}
		for _, c := range s.others() {
			if c.id.Addr() == at.Addr() && c.member == (ID{}) {
				c.member = at
				signal(s.joining)
			}
		}
	}
}

// sample returns a random subset of limited size. The same elements give the same subset.
func sample[T comparable](all []T, most int) []T {
	if len(all) <= most {
		return all
	}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b T) int {
		return cmp.Compare(maphash.Comparable(sampleSeed, a), maphash.Comparable(sampleSeed, b))
	})
	return all[:most]
}

var sampleSeed = maphash.MakeSeed()
