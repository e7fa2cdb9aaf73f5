package selkie

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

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
	isAlone, hasWaited := n.core.NumActive() == 0, time.Since(n.started) >= seedTimeout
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

// isSearching reports whether a seed that leads to no member yet may still do so in time. Any goroutine but
// the loop may call it.
func (d *discovery) isSearching() (is bool) {
	d.report(func() {
		now := d.clock()
		mayLetUsIn := func(c *contact) bool {
			isRunning := c.member != (ID{}) || c.answered && c.err == nil
			return !d.isFound(c) && (c.open(now) || isRunning && now.Sub(c.since) < seedTimeout)
		}
		is = slices.ContainsFunc(d.sources, func(s *source) bool {
			isLookedUp := slices.ContainsFunc(s.hosts, func(h *host) bool { return h.open(now) })
			return s.open(now) || isLookedUp || slices.ContainsFunc(s.others(), mayLetUsIn)
		})
	})
	return is
}

// A status has the reasons why no member has answered at the seeds of some sources.
type status struct {
	waiting bool // an answer may still come in time
	running bool // a node is there that does not let us in
	reasons []reason
}

// A reason is why some seeds did not answer.
type reason struct {
	why   string
	seeds []string
}

func (t *status) add(seed, why string) {
	seed, why = printable(seed), printable(why)
	i := slices.IndexFunc(t.reasons, func(r reason) bool { return r.why == why })
	if i < 0 {
		i = len(t.reasons)
		t.reasons = append(t.reasons, reason{why: why})
	}
	if !slices.Contains(t.reasons[i].seeds, seed) {
		t.reasons[i].seeds = append(t.reasons[i].seeds, seed)
	}
}

// printable makes one short line of the output of a seed source.
func printable(text string) string {
	const most = 200
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text[:min(len(text), most)])
	return strings.TrimSpace(text)
}

// String lists the seeds with the reasons.
func (t *status) String() string {
	const most = 5 // of one reason; the others are counted
	var all []string
	for _, r := range t.reasons {
		seeds := strings.Join(r.seeds[:min(len(r.seeds), most)], ", ")
		if more := len(r.seeds) - most; more > 0 {
			seeds += fmt.Sprintf(" and %d more", more)
		}
		all = append(all, seeds+": "+r.why)
	}
	return strings.Join(all, "; ")
}

// statusOf returns the status of some sources.
func statusOf(sources []*source, now swim.Instant) *status {
	t := &status{}
	for _, s := range sources {
		t.waiting = t.waiting || s.open(now)
		if !s.answered || s.err != nil {
			t.add(s.Name, notFound(s.attempt))
		}
		for _, h := range s.hosts {
			t.waiting = t.waiting || h.open(now)
			if !h.answered || h.err != nil {
				t.add(h.name, notFound(h.attempt))
			}
			for _, c := range h.contacts {
				if c.self {
					continue
				}
				t.waiting = t.waiting || c.open(now)
				t.running = t.running || c.member != (ID{}) || c.answered && c.err == nil
				t.add(c.id.Addr().String(), c.reason())
			}
		}
	}
	return t
}

// settle finds out whether the node is ready as far as seeds matter, and returns their status.
func (d *discovery) settle(now swim.Instant) *status {
	t := statusOf(d.lasting(), now)
	d.ready = d.ready || d.heard || !t.waiting && !t.running
	return t
}

// notFound returns why a source or a name has no address.
func notFound(q attempt) string {
	switch dns, isDNS := errors.AsType[*net.DNSError](q.err); {
	case !q.answered || isTimeout(q.err):
		return "the lookup is not answered"
	case isNotFound(q.err):
		return "no such host"
	case isDNS:
		parts := strings.Split(dns.Err, ": ") // the first may have a port that changes
		return "the lookup failed: " + parts[len(parts)-1]
	}
	return strings.TrimPrefix(q.err.Error(), "selkie: ")
}

// reason returns why an address may not have answered.
func (c *contact) reason() string {
	switch {
	case c.member != (ID{}):
		return "running, but it has not let us in yet"
	case !c.answered:
		return "not running, a firewall, another cluster name, or another key"
	case c.err == nil:
		return "running, with another cluster name, another key or another version"
	case isTimeout(c.err):
		return "not running, or a firewall"
	case errors.Is(c.err, syscall.ECONNREFUSED):
		return "not running"
	}
	if failed, ok := errors.AsType[*net.OpError](c.err); ok {
		return failed.Err.Error()
	}
	return strings.TrimPrefix(c.err.Error(), "selkie: ")
}

// isNotFound reports whether a name server answered that the name does not exist.
func isNotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}
