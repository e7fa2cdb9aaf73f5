package keyed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// A host is a member that holds parts of a table. It connects the parts with the network, the
// acceptor and the coordinator.
type host struct {
	*member
	caller   *caller
	parts    [plan.Parts]part
	links    links
	acceptor acceptor

	bytes         atomic.Int64 // The copies of all parts need this much memory.
	isOutvoted    atomic.Bool  // The member list shows that this side has no majority.
	isLeaving     atomic.Bool
	mayHaveFilled atomic.Bool  // It spares an idle host the search for new holders.
	idleReceivers atomic.Int32 // These run no function of the program.
	orphansCame   chan struct{}
}

func newHost(m *member, c *caller) *host {
	h := &host{member: m, caller: c, orphansCame: make(chan struct{}, 1)}
	h.links.init(h, m.node.Topic(m.name+"/copies"))
	h.acceptor.init(h)
	for i := range h.parts {
		h.parts[i].init(h, i)
	}
	return h
}

func (h *host) start() error {
	polls := h.node.Topic(h.name + "/polls")
	if err := h.announce(); err != nil {
		return err
	}
	h.readMarks()
	h.component.BeforeLeave(h.handOver)
	for range usualReceivers() {
		h.addReceiver()
	}
	go h.receiveBatches()
	go h.acceptor.receive(polls)
	go newCoordinator(h, polls).run()
	go h.offerOrphans()
	go h.keepUp()
	return nil
}

func (h *host) announce() error {
	return h.component.SetMark(mark{process: h.self, isLeaving: h.isLeaving.Load(), shape: h.shape}.String())
}

// mayServe reports whether no other host can have begun this one's parts anew (rule T8).
func (h *host) mayServe(now time.Time) bool {
	return h.mode != strict || h.acceptor.confirmedAge(now) < hostLease
}

// isUnconfirmed reports whether no majority has confirmed this host for longer than a founding or
// a takeover needs. The member list does not show that to a host with an old plan, or with none.
func (h *host) isUnconfirmed() bool {
	now := h.now()
	return !h.mayServe(now) && age(h.acceptor.opened, now) >= hostLease && h.otherShape() == ""
}

func (h *host) isFull() bool { return h.bytes.Load() >= h.maxBytes }

func (h *host) isOverfull() bool { return h.bytes.Load() > h.maxBytes+h.maxBytes/16 }

// lingerTime is how long a host that has handed over goes on sending callers elsewhere.
const lingerTime = 50 * time.Millisecond

// handOver returns when other hosts have all copies of this one.
func (h *host) handOver(ctx context.Context) error {
	h.isLeaving.Store(true)
	if err := h.announce(); err != nil {
		return fmt.Errorf("%s cannot announce its handover: %w", h.name, err)
	}
	for {
		changed := h.routesChanged.next()
		held := h.survey()
		switch {
		case held.copies == 0:
			sleep(ctx, lingerTime, nil)
			return nil
		case !h.hasHeir():
			return h.whyStranded(held, errors.New("no other host stays"))
		case h.isOutvoted.Load():
			return h.whyStranded(held, ErrNoMajority)
		case !sleep(ctx, longestPause, changed):
			return h.whyStranded(held, context.Cause(ctx))
		}
	}
}

// hasHeir reports whether another host runs and is not leaving.
func (h *host) hasHeir() bool {
	for process, other := range h.marked.Load().ours {
		if process != h.self && isRunning(other.Member) && !other.isLeaving {
			return true
		}
	}
	return false
}

// whyStranded returns the error of a handover that has not ended. A cache may lose its keys.
func (h *host) whyStranded(held survey, cause error) error {
	if held.entries == 0 || h.mode == evicting {
		return nil
	}
	return fmt.Errorf("%s cannot hand over its keys, of which it has %d: %w", h.name, held.entries, cause)
}

// followReturn takes parts again once a node that has left has joined anew.
func (h *host) followReturn(hadLeft bool) (hasLeft bool) {
	hasLeft = h.node.Self().State == selkie.Left
	if hadLeft && !hasLeft {
		h.isLeaving.Store(false)
		return h.announce() != nil // After a failure, the next call tries again.
	}
	return hasLeft
}

// apply makes all parts follow a plan that has been committed. before may be nil.
func (h *host) apply(before, committed *plan.Plan, quietUntil time.Time) {
	former, _ := before.Host(h.self)
	present, _ := committed.Host(h.self)
	turn := turn{doubt: committed.Doubt, quietUntil: quietUntil, wasAway: former.Admission != present.Admission}
	for i := range h.parts {
		h.parts[i].follow(&committed.Places[i], turn)
	}
	h.mayHaveFilled.Store(true)
	h.current.Store(committed)
	h.isOutvoted.Store(h.isInMinority())
	h.links.keepOnly(func(to plan.Process) bool {
		return slices.ContainsFunc(committed.Hosts, func(other plan.Host) bool { return other.Process == to })
	})
	h.routesChanged.notify()
	if turn.wasAway {
		signal(h.orphansCame)
	}
}

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
