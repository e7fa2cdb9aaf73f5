package selkie

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/storage"
)

func init() {
	insight.Of = func(node any) insight.Report { return node.(*Node).insight() }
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
	err := n.loop.Do(func() {
		if r.Uninformed = n.readiness.WhyUninformed(); r.Uninformed != nil {
			r.LacksMaps = !n.readiness.Standing().HasMaps()
			return
		}
		r.IsCutOff, r.Senders, r.Period = !n.readiness.IsReady(), n.diagnosis.Senders(), n.core.Config().Period
		if n.discovery.HasHeard() {
			return
		}
		if n.discovery.HasSeeds() {
			r.Unjoined = errors.New("no seed has answered: " + n.discovery.ExplainSilence())
			return
		}
		if why := n.discovery.ExplainFruitless(); why != "" {
			r.Unjoined = errors.New("there is no seed to ask: " + why)
			return
		}
		for m := range n.Members() {
			if !m.Self && m.State != Left {
				r.Unjoined = errors.New("no member of the saved state has answered")
				return
			}
		}
	})
	if err != nil {
		r.Uninformed = err
	}
	return r
}
