package selkie

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A Service is something that a member offers to callers, such as an HTTP server. Services and drains travel in
// tags, such as selkie.service.NAME and selkie.drained. docs/agent/services.md is their guide.
type Service struct {
	// Name is one DNS label in lower case, of at most 62 bytes.
	Name string
	// Addr is where the service listens. An unspecified or missing IP stands for that of the member.
	Addr netip.AddrPort
	// Failure says why the service cannot take work, in at most 200 bytes. It is empty if it can.
	Failure string
}

// An Endpoint is where one member offers a service.
type Endpoint struct {
	Addr netip.AddrPort

	member *Member // in a view, so that a list of endpoints is cheap to copy
}

// Member returns the member that offers the service, as it was when [Node.Endpoints] was called.
func (e Endpoint) Member() Member {
	if e.member == nil {
		return Member{}
	}
	return *e.member
}

// Offer announces a service, or replaces the one with its name. Call it again whenever the failure changes: a call
// that changes nothing sends nothing. When it returns nil, this node lists the service, and the others do within a
// second. The errors are a bad name or address, those of [Node.SetTags], and [ErrLeft] once the node has left.
// After an error nothing has changed. A node that joins again has the offers and the drain with which it left.
func (n *Node) Offer(s Service) error {
	if err := s.check(); err != nil {
		return err
	}
	return n.metadata.Offer(servicetag.Offer(s))
}

// SetServices replaces all offers of this node in one step. Several instances of a service may have the same name
// and different addresses; members of release 0.3 see only one of them. [Node.Offer] and [Node.Withdraw] replace
// all instances with a name. The errors are those of [Node.Offer].
func (n *Node) SetServices(services []Service) error {
	offers := make([]servicetag.Offer, len(services))
	for i, s := range services {
		if err := s.check(); err != nil {
			return err
		}
		offers[i] = servicetag.Offer(s)
	}
	return n.metadata.SetOffers(offers)
}

func (s Service) check() error {
	if err := servicetag.CheckName(s.Name); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	if err := servicetag.CheckAddr(s.Addr); err != nil {
		return fmt.Errorf("selkie: service %s: %w", s.Name, err)
	}
	return nil
}

// Withdraw ends the offer of a service, if there is one. The errors are those of [Node.Offer].
func (n *Node) Withdraw(name string) error {
	if err := servicetag.CheckName(name); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	return n.metadata.Withdraw(name)
}

// Drain asks the others for no new work: this member is no [Endpoint] and owns no key until [Node.Resume]. It still
// probes, holds maps and answers requests. The reason is cut to 200 bytes, and may be empty.
//
// Drain does not wait for the others, which learn of it within a second. To shut down without a failed request,
// drain, wait a few seconds, stop the server, and then [Node.Leave]. The errors are those of [Node.Offer].
func (n *Node) Drain(reason string) error {
	return n.metadata.Drain(reason)
}

// Resume ends a drain, if there is one. The tag weight has the program's own value again. The errors are those of
// [Node.Offer].
func (n *Node) Resume() error { return n.metadata.Resume() }

// Endpoints returns where a service can take work, sorted by address, in a new slice. Those are the offers that
// are [Member.Usable]. It takes no lock. [Node.Watch] has an event for each change.
func (n *Node) Endpoints(name string) []Endpoint {
	return n.members.services.of(n.members.view()).endpoints(name)
}

// OwnersOf is [Node.Owners] among the active members that offer a service and are not drained. A failure moves no
// keys. Keys follow the name of a member, so one that returns at a new address owns what it did before. Members
// without a name, or with the same one, are told apart by their addresses. A suspect owns nothing once a younger
// member with its name is alive.
func (n *Node) OwnersOf(name, key string, count int) []Member {
	return n.members.services.of(n.members.view()).owners(name, key, count)
}

// Services returns the services of the member sorted by name, also those that fail. The instances of one service
// are sorted by address. Each address has an IP. Malformed tags are skipped.
func (m Member) Services() iter.Seq[Service] {
	return func(yield func(Service) bool) {
		var unsorted []Service // stays empty without further instances, whose tags come first
		for key, value := range m.Tags() {
			name, isService := servicetag.NameOf(key)
			if !isService {
				continue
			}
			switch at, failure, ok := servicetag.Parse(name, value, m.Addr().Addr()); {
			case !ok:
			case len(unsorted) > 0 || !strings.HasPrefix(key, servicetag.Prefix):
				unsorted = append(unsorted, Service{name, at, failure})
			case !yield(Service{name, at, failure}):
				return
			}
		}
		for _, s := range distinctServices(unsorted) {
			if !yield(s) {
				return
			}
		}
	}
}

// distinctServices sorts instances. Of two at the same address, it keeps the one that has no failure.
func distinctServices(all []Service) []Service {
	slices.SortFunc(all, func(a, b Service) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), a.Addr.Compare(b.Addr), strings.Compare(a.Failure, b.Failure))
	})
	return slices.CompactFunc(all, func(a, b Service) bool { return a.Name == b.Name && a.Addr == b.Addr })
}

// Usable reports whether a service of the member can take work: it has no failure, and the member is alive or
// suspect, and neither drained nor [Member.Gone].
func (m Member) Usable(s Service) bool {
	_, isDrained := m.Tag(servicetag.Drained)
	return s.Failure == "" && m.State.Active() && !isDrained && !m.Gone()
}

// Drained reports whether the member wants no new work, and why. See [Node.Drain].
func (m Member) Drained() (reason string, ok bool) {
	reason, ok = m.Tag(servicetag.Drained)
	return servicetag.Cut(reason), ok
}

// A serviceCache has the index of the view that was last asked for. Any goroutine may call it.
type serviceCache struct{ latest atomic.Pointer[serviceIndex] }

// of returns the index of a view. It reads only the pages that the latest index does not have.
func (c *serviceCache) of(v *view) *serviceIndex {
	latest := c.latest.Load()
	if latest == nil {
		latest = &serviceIndex{view: new(view)}
	} else if latest.view == v {
		return latest
	}
	x := newServiceIndex(v, mapPages(v, latest.view, latest.pages, offersOfPage))
	c.latest.Store(x)
	return x
}

// A serviceIndex has the offers of the active members of a view that are not drained. It never changes.
type serviceIndex struct {
	view   *view
	pages  [][]pageOffers // one for each of the view
	byName map[string]*offers
}

// pageOffers are the offers of one service in one page.
type pageOffers struct {
	name    string
	members []*Member // in the page
	usable  []Endpoint

	indexOnce sync.Once
	index     rendezvous.Page // of the members, if none has a namesake
}

// offers are those of one service.
type offers struct {
	parts  []*pageOffers
	places []int // of their pages in the view
	usable func() []Endpoint
	owners func() *ownerIndex
}

func offersOfPage(page []Member) (all []pageOffers) {
	places := make(map[string]int)
	for i := range page {
		m := &page[i]
		if _, isDrained := m.Drained(); isDrained || !m.State.Active() {
			continue
		}
		for s := range m.Services() {
			at, ok := places[s.Name]
			if !ok {
				at, places[s.Name], all = len(all), len(all), append(all, pageOffers{name: s.Name})
			}
			o := &all[at]
			if len(o.members) == 0 || o.members[len(o.members)-1] != m { // once for all its instances
				o.members = append(o.members, m)
			}
			if m.Usable(s) {
				o.usable = append(o.usable, Endpoint{s.Addr, m})
			}
		}
	}
	return all
}

func newServiceIndex(v *view, pages [][]pageOffers) *serviceIndex {
	x := &serviceIndex{view: v, pages: pages, byName: make(map[string]*offers)}
	for at, page := range pages {
		for i := range page {
			o := x.byName[page[i].name]
			if o == nil {
				o = new(offers)
				o.usable = sync.OnceValue(o.sortUsable)
				o.owners = sync.OnceValue(func() *ownerIndex { return o.indexByName(v) })
				x.byName[page[i].name] = o
			}
			o.parts, o.places = append(o.parts, &page[i]), append(o.places, at)
		}
	}
	return x
}

func (x *serviceIndex) endpoints(name string) []Endpoint {
	if o := x.byName[name]; o != nil {
		return slices.Clone(o.usable())
	}
	return nil
}

func (x *serviceIndex) owners(name, key string, count int) []Member {
	return x.ownerIndex(name).owners(key, count)
}

// ownerIndex returns the index of the members that offer a service, or nil if there are none.
func (x *serviceIndex) ownerIndex(name string) *ownerIndex {
	if o := x.byName[name]; o != nil {
		return o.owners()
	}
	return nil
}

func (o *offers) members() (all []*Member) {
	for _, part := range o.parts {
		all = append(all, part.members...)
	}
	return all
}

// sortUsable returns the endpoints by address, and equal ones by that of their members.
func (o *offers) sortUsable() []Endpoint {
	parts := make([][]Endpoint, len(o.parts))
	for i, part := range o.parts {
		parts[i] = part.usable
	}
	all := slices.Concat(parts...)
	slices.SortFunc(all, func(a, b Endpoint) int {
		if order := a.Addr.Compare(b.Addr); order != 0 {
			return order
		}
		return a.member.ID.Addr().Compare(b.member.ID.Addr())
	})
	return all
}

// indexByName returns the index of the members, in which a unique name takes the place of the address. It reuses the
// index of each page that has no namesakes.
func (o *offers) indexByName(v *view) *ownerIndex {
	namesakes, pages := findNamesakes(o.members()), make([]rendezvous.Page, len(v.pages))
	for i, part := range o.parts {
		at := o.places[i]
		if slices.ContainsFunc(part.members, func(m *Member) bool { return namesakes[m] != ownsByName }) {
			pages[at] = part.indexByName(v.pages[at], namesakes)
			continue
		}
		part.indexOnce.Do(func() { part.index = part.indexByName(v.pages[at], nil) })
		pages[at] = part.index
	}
	return newOwnerIndex(v, pages)
}

func (p *pageOffers) indexByName(page []Member, namesakes map[*Member]namesakeRole) rendezvous.Page {
	includes := func(m *Member) bool { return namesakes[m] != ownsNothing && slices.Contains(p.members, m) }
	return indexPage(page, includes, func(m *Member) uint64 {
		if name := m.Name(); name != "" && namesakes[m] == ownsByName {
			return rendezvous.HashKey(name)
		}
		return addressNumber(m)
	})
}

// A namesakeRole says which keys of a service a member owns if another one has the same name.
type namesakeRole uint8

const (
	ownsByName    namesakeRole = iota // as if it had no namesake
	ownsByAddress                     // another owner has its name
	ownsNothing                       // it has been replaced
)

// findNamesakes returns the roles of the members that cannot own keys by their names because others have the same.
func findNamesakes(members []*Member) map[*Member]namesakeRole {
	first, groups := make(map[string]*Member, len(members)), make(map[*Member][]*Member)
	for _, m := range members {
		if name := m.Name(); first[name] != nil {
			groups[first[name]] = append(groups[first[name]], m)
		} else if name != "" {
			first[name] = m
		}
	}
	roles := make(map[*Member]namesakeRole)
	for m, others := range groups {
		assignRoles(roles, append(others, m))
	}
	return roles
}

// assignRoles adds the roles of some members that have the same name.
func assignRoles(roles map[*Member]namesakeRole, group []*Member) {
	var youngest uint64 // the highest generation that is alive
	for _, m := range group {
		if m.State == Alive {
			youngest = max(youngest, m.ID.Generation())
		}
	}
	var owners []*Member
	for _, m := range group {
		// A pod that has moved is back before its predecessor is down. That must not move the keys of all others.
		if m.State == Suspect && m.ID.Generation() < youngest {
			roles[m] = ownsNothing
		} else {
			owners = append(owners, m)
		}
	}
	if len(owners) > 1 {
		for _, m := range owners {
			roles[m] = ownsByAddress
		}
	}
}
