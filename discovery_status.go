package selkie

import (
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/seedset"
	"github.com/selkie-go/selkie/swim"
)

// Ready returns nil if the node can do its work, and otherwise an error with the reason.
//
// A node is ready when it has heard from a member and has the maps of the cluster, or when there is no
// member to join. The latter means
// that each address of each seed refused a stream, was not found, or was silent for ten seconds. Other
// errors of a lookup count as silence. If a seed accepts streams but does not let the node join, it
// has another key, cluster or version, and the node is not ready.
//
// If no member has the maps, as in a new cluster, the other seeds have the same time to answer. A node whose
// members go down before it has the maps waits for their return.
//
// Once ready, the node stays so until it leaves, or has a [ProblemIsolated]. One that was alone and
// calls [Node.Join] is not ready while it copies the maps.
func (n *Node) Ready() error {
	return n.try(func() error {
		if self := n.core.Self(); !self.State.Active() {
			return fmt.Errorf("selkie: not ready: this member is %v", self.State)
		}
		for _, p := range n.Problems() {
			if p.Kind == ProblemIsolated {
				return fmt.Errorf("selkie: not ready: %s", p.Text)
			}
		}
		if t := n.discovery.settle(n.clock()); !n.discovery.ready {
			return fmt.Errorf("selkie: not ready: no seed has answered yet: %s", n.discovery.explain(t))
		}
		if n.settleAlone(); !n.maps.IsComplete() {
			return errors.New("selkie: not ready: the maps of the cluster have not arrived yet")
		}
		return nil
	})
}

// settleAlone ends the wait for the maps if there is nobody to copy them from. Members of a saved state
// have as long to answer as seeds. The loop calls it.
func (n *Node) settleAlone() {
	d := n.discovery
	isAlone, hasWaited := n.core.NumActive() == 0, time.Since(n.started) >= seedset.Timeout
	if d.heard {
		// A member that rejects our generation is heard before it is active. One that is down may have the maps.
		isAlone = isAlone && hasWaited && !anyDown(n.core.Stats())
	} else {
		isAlone = isAlone || hasWaited
	}
	if d.ready && (n.wire.Foreign() || isAlone) {
		n.maps.SetAlone()
	}
}

func anyDown(s swim.Stats) bool { return s.Down+s.Unconfirmed > 0 }

// settle finds out whether the node is ready as far as seeds matter, and returns their status.
func (d *discovery) settle(now swim.Instant) *seedset.Status {
	t := setOf(d.lasting()).Status(now)
	d.ready = d.ready || d.heard || !t.IsWaiting && !t.IsRunning
	return t
}

// isSearching reports whether a seed that leads to no member yet may still do so in time. Any goroutine but
// the loop may call it.
func (d *discovery) isSearching() (is bool) {
	d.report(func() { is = setOf(d.sources).IsSearching(d.clock(), d.isFound) })
	return is
}
