package selkie

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/storage"
	"github.com/selkie-go/selkie/swim"
)

func init() {
	insight.Of = func(node any) insight.Report { return node.(*Node).insight() }
	insight.TroubleOf = func(set any, member netip.AddrPort) string { return set.(EndpointSet).troubleOf(member) }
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
	if err != nil {
		r.Uninformed = err
	}
	return r
}

// report is called on the loop.
func (n *Node) report() (r insight.Report) {
	r.Uninformed = n.readiness.WhyUninformed()
	if r.Uninformed != nil {
		r.LacksMaps = !n.readiness.Standing().HasMaps()
		return r
	}
	r.IsCutOff = !n.readiness.IsReady()
	r.Heard = n.diagnosis.LastHeard()
	r.Period = n.core.Config().Period
	r.Unjoined = n.whyUnjoined()
	return r
}

// whyUnjoined returns why a ready node has not found the cluster that it looks for, or nil. The loop calls it.
func (n *Node) whyUnjoined() error {
	if n.discovery.HasHeard() {
		if n.lateJoin.isPending {
			return errors.New("a seed has just answered, and its members and maps have not arrived yet")
		}
		return nil
	}
	if n.discovery.HasSeeds() {
		return errors.New("no seed has answered: " + n.discovery.ExplainSilence())
	}
	if why := n.discovery.ExplainFruitless(); why != "" {
		return errors.New("there is no seed to ask: " + why)
	}
	for m := range n.Members() {
		if !m.Self && m.State != Left {
			return errors.New("no member of the saved state has answered")
		}
	}
	return nil
}

// A lateJoin is that of a node which had given up on its seeds when one answered after all. Such a node stays ready, but
// lacks the state of its cluster for a moment.
type lateJoin struct {
	isPending bool
	deadline  swim.Instant
}

// followLateJoin is called by the loop after it has published the members.
func (n *Node) followLateJoin() {
	j := &n.lateJoin
	switch {
	case !n.discovery.HasHeard():
		j.isPending, j.deadline = n.readiness.Standing().HasMaps(), loop.Never
	case j.isPending:
		j.deadline = min(j.deadline, n.loop.Clock().Add(copyTime))
		j.isPending = n.loop.Clock() < j.deadline && n.discovery.HasSeeds() && n.isCopying()
	}
}

// isCopying reports whether a member list, maps, or the names and tags of members are on their way.
func (n *Node) isCopying() bool {
	if n.core.Reading() || !isDone(n.mapsCopied) {
		return true
	}
	for m := range n.core.Active() {
		if n.metadata.Lacks(m) || n.metadata.Of(m.ID) == "" { // A short answer does not say whether its sender has any.
			return true
		}
	}
	return false
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
