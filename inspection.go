package selkie

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/storage"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// This file answers what the API's server and other members ask about a node, without adding to its
// public methods.

func init() {
	insight.Of = func(node any) insight.Report { return node.(*Node).insight() }
	insight.AwaitReport = func(ctx context.Context, node any, holds func(insight.Report) bool) error {
		n := node.(*Node)
		return n.loop.Await(ctx, func() bool { return holds(n.report()) })
	}
	insight.CatchUp = func(ctx context.Context, node any, from ID) error {
		n := node.(*Node)
		ctx, cancel := n.loop.UntilClosed(ctx)
		defer cancel()
		return n.maps.replicated.CatchUp(ctx, from)
	}
	insight.Problems = func(node any) []concern.Problem { return node.(*Node).problems.Current(time.Now()) }
	insight.FactsOf = func(member any) catalog.Member { return member.(Member).facts() }
	insight.TroubleOf = func(set any, member netip.AddrPort) string { return set.(EndpointSet).troubleOf(member) }
	insight.KeyOf = func(m any, key string) any { return mapKey{m.(*Map), key} }
	insight.EndpointsVersion = func(node any) any { return node.(*Node).endpointsVersion() }
	insight.FenceOf = func(node any, service string) catalog.Fence {
		members := node.(*Node).members
		return members.services.of(members.view()).presentFence(service)
	}
	insight.NextEndpoints = func(node any) <-chan struct{} { return node.(*Node).members.resolved.changed.Next() }
	insight.InspectMaps = storage.InspectMaps
	insight.FruitlessSeeds = func(node any) (text string) {
		n := node.(*Node)
		n.loop.DoIfOpen(func() { text = n.discovery.ExplainFruitless() })
		return text
	}
	insight.SetRetiredKeys = func(node any, ends map[string]time.Time) {
		n := node.(*Node)
		n.loop.DoIfOpen(func() {
			n.credentials.SetRetired(ends)
			n.storage.Touch()
		})
	}
	insight.Forgotten = func(node any) map[netip.AddrPort]bool {
		n, forgotten := node.(*Node), make(map[netip.AddrPort]bool)
		n.loop.DoIfOpen(func() {
			for at := range n.publisher.forgotten {
				forgotten[at.AddrPort()] = true
			}
		})
		return forgotten
	}
	insight.AnswersAccess = func(ctx context.Context, node any, member ID) (bool, error) {
		n := node.(*Node)
		if member == n.Self().ID {
			return true, nil
		}
		theirs, err := n.features.Of(ctx, member)
		return theirs.Has(feature.Access), err
	}
	insight.IsTooOldForFirstKey = func(ctx context.Context, node any, member ID) bool {
		theirs, err := node.(*Node).features.Of(ctx, member)
		return err == nil && !theirs.Has(feature.KeyAdoption)
	}
}

func (n *Node) insight() (r insight.Report) {
	err := n.loop.Do(func() { r = n.report() })
	if err != nil { // A closed node cannot tell how far it had come, so it vouches for nothing.
		return insight.Report{Knowledge: insight.None, Why: err, LacksMaps: true, MayLackEntries: true, HasAnswer: true}
	}
	return r
}

// report says how far the member list can be trusted. Only the loop may call it.
func (n *Node) report() insight.Report {
	r := insight.Report{Heard: n.diagnosis.LastHeard(), Period: n.core.Config().Period, Refused: n.diagnosis.RefusedSenders()}
	uninformed := n.readiness.WhyUninformed()
	unjoined := n.readiness.WhyUnjoined()
	r.Why = cmp.Or(uninformed, unjoined)
	switch {
	case uninformed != nil && n.readiness.HasMembersEarly():
		r.Knowledge = insight.Copying
	case uninformed != nil:
		r.Knowledge = insight.None
	case r.Why != nil:
		r.Knowledge = insight.Partial
		r.IsAboutToKnow = n.readiness.IsAboutToKnow()
	case !n.readiness.IsReady():
		r.Knowledge = insight.CutOff
	}
	r.LacksMaps = n.readiness.LacksMaps()
	r.MayLackEntries = r.LacksMaps || unjoined != nil
	r.HasSavedMaps = n.maps.wereSaved
	r.HasAnswer = n.discovery.HasHeard()
	return r
}

// maxInspections is how many requests of package inspect are answered at the same time.
const maxInspections = 16

// inspect answers a request of package inspect in the background. It returns false if too many are
// running. The loop calls it.
func (n *Node) inspect(m delivery.Message) bool {
	select {
	case n.inspections <- struct{}{}:
	default:
		return false
	}
	n.loop.Go(func() {
		defer func() { <-n.inspections }()
		about := inspect.Node{Version: Version(), Self: n.Self().ID, Ping: n.Ping, Try: n.paths.Survey, Access: n.access}
		for _, p := range n.Problems() {
			about.Problems = append(about.Problems, string(p.Kind))
		}
		peers := 0
		for member := range n.Members() {
			about.Members = append(about.Members, swim.Member[ID]{ID: member.ID, State: member.State})
			if isPeer(member) {
				peers++
			}
		}
		about.SavesConnections = n.connections.areScarce(peers)
		answer, err := about.Answer(n.loop.Context(), m.Payload)
		if err == nil {
			err = m.Request.Respond(answer)
		}
		if err != nil {
			n.loop.LogDropped(m.Request.Refuse(err.Error()))
		}
	})
	return true
}

// access reports which encryption keys and certificates the node accepts and, if chain is not
// empty, whether it would accept that certificate chain. It must not be called from the event loop.
func (n *Node) access(chain []byte) (a inspect.Access, err error) {
	err = n.loop.Do(func() { a.Keys, a.Retired = n.credentials.KeyNames(), n.credentials.Retired() })
	for _, state := range []State{Down, Left} {
		for m := range n.Members() {
			if m.State == state && len(a.Absent) < inspect.MaxAbsent {
				a.Absent = append(a.Absent, inspect.Absent{Name: fmt.Sprintf("%.256s", m.Name()), Addr: m.Addr(), HasLeft: state == Left})
			}
		}
	}
	a.IsTLS = n.connections.status().Kind == tcplink.TLS
	a.Trust = n.connections.trust()
	if len(a.Keys) == 0 && !a.IsTLS {
		a.Keys = []string{nokey.Name}
	}
	if len(chain) > 0 && a.IsTLS {
		a.Verdict = n.connections.transport.Examine(chain)
	}
	return a, err
}
