package seedset

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"net"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/stream"
)

// A Status has the reasons why no member has answered at the seeds of some sources.
type Status struct {
	IsRunning bool // A node runs at a seed, but does not let us in.
	// IsOutOfReach says that a seed is on another machine, and this node on loopback.
	IsOutOfReach bool
	IsStranger   bool // A node with other credentials runs at a seed.
	// Refusal is the first reason that the transport has given for a seed, or zero.
	Refusal tcplink.Refusal
	reasons []reason
	added   map[seedReason]bool // A node may have a thousand seeds, and some of them twice.
}

// A seedReason is why one seed did not answer.
type seedReason struct{ seed, why string }

// A reason is why some seeds did not answer.
type reason struct {
	why   string
	seeds []string
}

func (t *Status) add(seed, why string) {
	seed, why = printable(seed), printable(why)
	if t.added[seedReason{seed, why}] {
		return
	}
	if t.added == nil {
		t.added = make(map[seedReason]bool)
	}
	t.added[seedReason{seed, why}] = true
	i := slices.IndexFunc(t.reasons, func(r reason) bool { return r.why == why })
	if i < 0 {
		i = len(t.reasons)
		t.reasons = append(t.reasons, reason{why: why})
	}
	t.reasons[i].seeds = append(t.reasons[i].seeds, seed)
}

// Wait returns until when a seed may still answer in time, which is zero if none may. isBlocked
// says that a node runs at a seed without letting us in, or that a seed is out of reach.
func (all Set) Wait(now swim.Instant) (until swim.Instant, isBlocked bool) {
	waitFor := func(a *Attempt) {
		if a.open(now) {
			until = max(until, a.Since.Add(Timeout))
		}
	}
	for _, s := range all {
		waitFor(&s.Attempt)
		for _, h := range s.Hosts {
			waitFor(&h.Attempt)
		}
	}
	for c := range all.others() {
		waitFor(&c.Attempt)
	}
	if until != 0 {
		return until, false
	}
	for c := range all.others() {
		if c.isRunning() || c.isOutOfReach() {
			return 0, true
		}
	}
	return 0, false
}

// HasOthers reports whether the sources have given any address but that of this node.
func (all Set) HasOthers() bool {
	for range all.others() {
		return true
	}
	return false
}

// others yields the addresses of all sources, apart from that of this node.
func (all Set) others() iter.Seq[*Contact] {
	return func(yield func(*Contact) bool) {
		for _, s := range all {
			for _, h := range s.Hosts {
				for _, c := range h.Contacts {
					if !c.IsSelf && !yield(c) {
						return
					}
				}
			}
		}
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

// IsEmpty reports whether the status lists no seeds.
func (t *Status) IsEmpty() bool { return len(t.reasons) == 0 }

// String lists the seeds with the reasons.
func (t *Status) String() string {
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

// Status returns the status of the sources.
func (all Set) Status() *Status {
	t := &Status{}
	for _, s := range all {
		if !s.Answered || s.Err != nil {
			t.add(s.Name, notFound(s.Attempt))
		}
		for _, h := range s.Hosts {
			if !h.Answered || h.Err != nil {
				t.add(h.Name, notFound(h.Attempt))
			}
			for _, c := range h.Contacts {
				if c.IsSelf {
					continue
				}
				t.IsRunning = t.IsRunning || c.isRunning()
				t.IsOutOfReach = t.IsOutOfReach || c.isOutOfReach()
				t.IsStranger = t.IsStranger || c.isStranger()
				refusal, _ := errors.AsType[tcplink.Refusal](c.Err)
				t.Refusal = cmp.Or(t.Refusal, refusal)
				t.add(c.ID.Addr().String(), c.reason())
			}
		}
	}
	return t
}

// ErrEmpty describes a source that has answered without any seed.
var ErrEmpty = errors.New("it lists no members")

// Fruitless returns why the latest answers of some sources have given no address, not even that of
// this node.
func (all Set) Fruitless(now swim.Instant) *Status {
	t := &Status{}
	hasFailed := func(a Attempt) bool { return a.Err != nil || (!a.Answered && !a.open(now)) }
	for _, s := range all {
		switch {
		case hasFailed(s.Attempt):
			t.add(s.Name, notFound(s.Attempt))
		case s.Answered && len(s.Hosts) == 0:
			t.add(s.Name, ErrEmpty.Error())
		case s.Answered && !slices.ContainsFunc(s.Hosts, func(h *Host) bool { return !hasFailed(h.Attempt) }):
			t.add(s.Name, notFound(s.Hosts[0].Attempt))
		}
	}
	return t
}

// notFound returns why a source or a name has no address.
func notFound(q Attempt) string {
	switch dns, isDNS := errors.AsType[*net.DNSError](q.Err); {
	case !q.Answered || isTimeout(q.Err):
		return "the lookup is not answered"
	case isNotFound(q.Err):
		return "no such host"
	case isDNS:
		parts := strings.Split(dns.Err, ": ") // the first may have a port that changes
		return "the lookup failed: " + parts[len(parts)-1]
	}
	return strings.TrimPrefix(q.Err.Error(), "selkie: ")
}

// reason returns why an address may not have answered.
func (c *Contact) reason() string {
	switch {
	case c.IsService():
		return fmt.Sprintf("running, but it has not let us in at %v, the address that it advertises", c.Member.Addr())
	case c.isOutOfReach():
		return "on another machine, while this member has a loopback address: give it one that others reach (--bind or Config.Bind)"
	case c.Member != (swim.ID{}):
		return "running, but it has not let us in yet"
	case c.refusal() != "":
		return "running, but it " + c.refusal()
	case !c.Answered:
		return "not running, a firewall, another cluster name, or another key"
	case c.Err == nil:
		return "running, with another cluster name, another key or another version, or it has left"
	case isTimeout(c.Err) && c.Source.IsValid():
		return fmt.Sprintf("not running, or a firewall: our packets come from %v, so if it admits only the advertised address, bind to that", c.Source)
	case isTimeout(c.Err):
		return "not running, or a firewall"
	case errors.Is(c.Err, stream.ErrRejected):
		return "a firewall rejects the connection"
	case errors.Is(c.Err, syscall.ECONNREFUSED):
		return "not running"
	}
	if failed, ok := errors.AsType[*net.OpError](c.Err); ok {
		return failed.Err.Error()
	}
	return strings.TrimPrefix(c.Err.Error(), "selkie: ")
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
