package selkie

import (
	"context"
	"fmt"

	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// This file answers what other members ask about a node.

// maxInspections is how many requests of package inspect are answered at the same time.
const maxInspections = 16

// inspect answers a request of package inspect in the background. It returns false if too many are
// running.
func (n *Node) inspect(m delivery.Message) bool {
	select {
	case n.inspections <- struct{}{}:
	default:
		return false
	}
	n.adapter.Go(func(ctx context.Context) {
		defer func() { <-n.inspections }()
		about := inspect.Node{Version: Version(), Self: n.Self().ID, Ping: n.Ping, Try: n.paths.Survey, Access: n.access}
		for _, p := range n.Problems() {
			about.Problems = append(about.Problems, string(p.Kind))
		}
		about.IsAsker = m.From == about.Self
		about.Zones = make(map[ID]string)
		peers := 0
		for member := range n.members.View().All() {
			about.Members = append(about.Members, swim.Member[ID]{ID: member.ID, State: member.State})
			if zone, hasZone := member.Tag("zone"); hasZone {
				about.Zones[member.ID] = zone
			}
			if member.IsPeer() {
				peers++
			}
		}
		about.SavesConnections = n.connections.areScarce(peers)
		answer, err := about.Answer(ctx, m.Payload)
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
		for m := range n.members.View().All() {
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
