package experiment

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

func TestEarlyGossipIsFast(t *testing.T) {
	long.Only(t)
	g := gossipSetups(false)[0]
	g.rumours = 500
	if wrong(t, gossipLayer.judged(g.observe(2, eager))) > 0 {
		t.Error("early gossip is slow")
	}
}

// With early rounds gossip is too fast for the model.
func TestGossipOfAnotherSpeedIsFound(t *testing.T) {
	g := gossipSetups(false)[0]
	g.rumours = 250
	o := g.observe(1, eager)
	for _, loss := range gossipLosses {
		for _, what := range []string{"t99", "last", "told", "missed"} {
			o[gossipName(what, g.nodes, loss, busy)] = o[gossipName(what, g.nodes, loss, eager)]
		}
	}
	if wrong(t, gossipLayer.judged(o)) < 3 {
		t.Error("it is as fast as the model")
	}
}
