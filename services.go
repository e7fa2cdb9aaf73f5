package selkie

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"

	"github.com/selkie-go/selkie/internal/node/resolver"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A Service is something that a member offers to callers, such as an HTTP server. Services and
// drains travel in tags, such as selkie.service.NAME and selkie.drained. docs/agent/services.md is
// their guide.
type Service struct {
	// Name is one DNS label in lower case, of at most 62 bytes.
	Name string
	// Addr is where the service listens. An unspecified or missing IP stands for that of the
	// member. Callers on other machines skip a loopback address.
	Addr netip.AddrPort
	// Failure says why the service cannot take work, in at most 200 bytes. It is empty if it can.
	Failure string
	// Token is zero, or the fencing token of the lease to which the service is tied. An offer with
	// a token stops being an endpoint once the caller has seen a higher token for that service,
	// whatever has become of the newer offer. While a member that is active or restarting offers
	// the highest token, the other members' offers without a token are not endpoints either, except
	// for callers who select a label that the offer with the token lacks. The module leader sets it.
	Token uint64
	// Labels are up to eight words that are separated by commas, such as "blue,v2". Each has the
	// form of a Name. Callers select the instances with a label as LABEL.NAME.
	Labels string
	// LeaseLabels are those of Labels that stand for holding the service's lease, such as "rw".
	// While another member holds the lease, their callers do not get this member's instances, even
	// if the holder lacks these labels. The agent sets them for a former standby or holder.
	LeaseLabels string
}

// An Endpoint is where one member offers a service.
type Endpoint struct {
	Addr netip.AddrPort
	// Stale says that the member is absent, although the service probably works: either its agent
	// is restarting, or this node may be cut off. Only an [EndpointSet] has such endpoints.
	Stale bool
	// Labels are the [Service.Labels] of the instance.
	Labels string

	member *view.Member // The pointer into a view keeps a list of endpoints cheap to copy.
}

func publicEndpoint(e *resolver.Endpoint) Endpoint {
	return Endpoint{Addr: e.Addr, Stale: e.Stale, Labels: e.Labels, member: e.Member}
}

// Member returns the member that offers the service, as it was when the endpoint was listed.
func (e Endpoint) Member() Member {
	if e.member == nil {
		return Member{}
	}
	return publicMember(e.member)
}

// Offer announces a service, or replaces the one with its name. Call it again whenever the failure
// changes: a call that changes nothing sends nothing. When it returns nil, this node lists the
// service, and the others do within a second. The errors are a bad name, address or label, those of
// [Node.SetTags], and [ErrLeft] once the node has left. After an error nothing has changed. A node
// that joins again has the offers and the drain with which it left.
func (n *Node) Offer(s Service) error {
	if err := s.check(); err != nil {
		return err
	}
	return n.metadata.Offer(servicetag.Offer(s))
}

// SetServices replaces all offers of this node in one step. Several instances of a service may have
// the same name and different addresses. [Node.Offer] and [Node.Withdraw] replace all instances
// with a name. The errors are those of [Node.Offer].
func (n *Node) SetServices(services []Service) error {
	offers, err := offersOf(services)
	if err != nil {
		return err
	}
	// TODO: A change of one instance resends all tags of the member. Sending only the difference
	// needs a new item, and the whole tags for each member that lacks their previous version.
	return n.metadata.SetOffers(offers)
}

func offersOf(services []Service) ([]servicetag.Offer, error) {
	offers := make([]servicetag.Offer, len(services))
	for i, s := range services {
		if err := s.check(); err != nil {
			return nil, err
		}
		offers[i] = servicetag.Offer(s)
	}
	return offers, nil
}

func (s Service) check() error {
	if err := servicetag.CheckName(s.Name); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	err := cmp.Or(
		servicetag.CheckAddr(s.Addr),
		servicetag.CheckLabels(s.Name, s.Labels),
		servicetag.CheckLabels(s.Name, s.LeaseLabels),
	)
	if err != nil {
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

// Drain asks other members to stop sending new work: this member is not an [Endpoint] and owns no
// key until [Node.Resume]. It still probes, holds maps and answers requests. The reason is cut to
// 200 bytes, and may be empty. A drain does not count against [MaxMetadata], so full tags cannot
// prevent it, unless the transport has no streams.
//
// Drain does not wait for the others, which learn of it within a second. To shut down without a
// failed request, drain, wait a few seconds, stop the server, and then [Node.Leave]. The errors are
// those of [Node.Offer].
func (n *Node) Drain(reason string) error {
	return n.metadata.Drain(reason)
}

// Resume ends a drain, if there is one. It restores the weight tag to the value that the program
// set. The errors are those of [Node.Offer].
func (n *Node) Resume() error { return n.metadata.Resume() }

// OwnersOf is [Node.Owners] among the active members that offer a service and are not drained. A
// failure moves no keys, so callers should use [EndpointSet.ForKey], which skips the owners that
// cannot serve.
//
// Keys follow the name of a member, so one that returns at a new address owns what it did before.
// Members without a name, or with the same one, are told apart by their addresses. A suspect owns
// nothing once a younger member with its name is alive.
func (n *Node) OwnersOf(name, key string, count int) []Member {
	return n.resolver.Owners(n.members.View(), name).Owners(key, count, publicMember)
}

// Services returns the services of the member sorted by name, including failing ones. The instances
// of one service are sorted by address. Each address has an IP. Malformed tags are skipped.
func (m Member) Services() iter.Seq[Service] {
	return func(yield func(Service) bool) {
		for offer := range (view.Member{ID: m.ID, Metadata: m.metadata}).Services() {
			if !yield(Service(offer)) {
				return
			}
		}
	}
}

// Usable reports whether a service of the member can take work: it has no failure, and the member
// is alive or suspect, and neither drained nor [Member.Gone].
func (m Member) Usable(s Service) bool {
	_, isDrained := m.Tag(servicetag.Drained)
	return s.Failure == "" && m.State.Active() && !isDrained && !m.Gone()
}

// Drained reports whether the member wants no new work, and why. See [Node.Drain].
func (m Member) Drained() (reason string, ok bool) {
	reason, ok = m.Tag(servicetag.Drained)
	return servicetag.Cut(reason), ok
}
