package selkie

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/storage"
)

func init() {
	insight.Of = func(node any) insight.Report { return node.(*Node).insight() }
	insight.Problems = func(node any) []concern.Problem { return node.(*Node).problems.Current(time.Now()) }
	insight.FactsOf = func(member any) catalog.Member { return member.(Member).facts() }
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
		return insight.Report{Knowledge: insight.None, Why: err}
	}
	return r
}

// report is called on the loop.
func (n *Node) report() insight.Report {
	r := insight.Report{Heard: n.diagnosis.LastHeard(), Period: n.core.Config().Period, Refused: n.diagnosis.RefusedSenders()}
	uninformed := n.readiness.WhyUninformed()
	r.Why = cmp.Or(uninformed, n.readiness.WhyUnjoined())
	switch {
	case uninformed != nil:
		r.Knowledge = insight.None
	case r.Why != nil:
		r.Knowledge = insight.Partial
	case !n.readiness.IsReady():
		r.Knowledge = insight.CutOff
	}
	r.LacksMaps = n.readiness.LacksMaps()
	return r
}
