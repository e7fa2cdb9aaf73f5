package resolver

import (
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// An instance is an instance of a member's service, under one of the names that select it.
type instance struct {
	name      string // This is NAME or LABEL.NAME.
	addr      netip.AddrPort
	labels    string
	token     uint64
	isHealthy bool
}

// decodeInstances decodes the services of a member that is not drained, and sorts them by name.
func decodeInstances(m view.Member) (all []instance) {
	if !m.MayOffer() {
		return nil
	}
	if _, isDrained := m.Tag(servicetag.Drained); isDrained {
		return nil
	}
	for name, s := range m.Selectable() {
		isHealthy := s.Failure == "" || servicetag.IsReplica(s.Failure) && name == servicetag.ReadLabel+"."+s.Name
		all = append(all, instance{name: name, addr: s.Addr, labels: s.Labels, token: s.Token, isHealthy: isHealthy})
	}
	slices.SortStableFunc(all, func(a, b instance) int { return strings.Compare(a.name, b.name) })
	return all
}

// A positionSet has one bit for each position in a page.
type positionSet uint32

// This fails to compile if a page has more positions than a set has bits.
const _ positionSet = 1 << (view.PageSize - 1)

// A servicePage has the services of one page of a view, and is shared like that page.
type servicePage struct {
	members   []view.Member
	instances [][]instance           // There is one element for each member.
	offering  map[string]positionSet // These members have an instance with the name.
	byName    sync.Map               // It maps the names that were asked for to their *pageOffers.
}

func newServicePage(members []view.Member, instancesOf func(*view.Member) []instance) *servicePage {
	p := &servicePage{members: members, instances: make([][]instance, len(members)), offering: make(map[string]positionSet)}
	for i := range members {
		p.instances[i] = instancesOf(&members[i])
		previous := ""
		for _, s := range p.instances[i] {
			if s.name != previous {
				p.offering[s.name] |= 1 << i
				previous = s.name
			}
		}
	}
	return p
}

// pageOffers are the offers of one service in one page.
type pageOffers struct {
	members []*view.Member // The active members that offer the service.
	healthy []Endpoint     // The endpoints without a failure, whether or not their members are active.

	indexOnce sync.Once
	index     rendezvous.Page // The cached index is valid only if no member shares its name.
}

// offersOf returns the offers that NAME or LABEL.NAME selects, or nil if there are none.
func (p *servicePage) offersOf(name string) *pageOffers {
	positions := p.offering[name]
	if positions == 0 {
		return nil
	}
	if known, ok := p.byName.Load(name); ok {
		return known.(*pageOffers)
	}
	o := new(pageOffers)
	for ; positions != 0; positions &= positions - 1 {
		i := bits.TrailingZeros32(uint32(positions))
		o.add(&p.members[i], p.instances[i], name)
	}
	stored, _ := p.byName.LoadOrStore(name, o)
	return stored.(*pageOffers)
}

// add adds those of a member's sorted instances that have a name.
func (o *pageOffers) add(m *view.Member, instances []instance, name string) {
	if m.State.Active() {
		o.members = append(o.members, m)
	}
	first, _ := slices.BinarySearchFunc(instances, name, func(s instance, name string) int { return strings.Compare(s.name, name) })
	for _, s := range instances[first:] {
		if s.name != name {
			return
		}
		if s.isHealthy {
			o.healthy = append(o.healthy, Endpoint{Addr: s.addr, Labels: s.labels, Member: m, Token: s.token})
		}
	}
}
