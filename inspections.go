package selkie

import (
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/swim"
)

// maxInspections is how many requests of package inspect are answered at the same time.
const maxInspections = 16

// inspect answers a request of package inspect in the background. It returns false if too many are running.
// The loop calls it.
func (n *Node) inspect(m delivery.Message) bool {
	select {
	case n.inspections <- struct{}{}:
	default:
		return false
	}
	n.loop.Go(func() {
		defer func() { <-n.inspections }()
		about := inspect.Node{Version: Version(), Self: n.Self().ID, Ping: n.Ping, Try: n.paths.Survey}
		for _, p := range n.Problems() {
			about.Problems = append(about.Problems, string(p.Kind))
		}
		for member := range n.Members() {
			about.Members = append(about.Members, swim.Member[ID]{ID: member.ID, State: member.State})
		}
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
