package voting

import (
	"slices"
	"strings"

	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file gives some parts a counter, which their servers increment in each step. A server that
// finds an old value without knowing of a loss has given a wrong answer.

// watchedParts is how many parts have a counter. All others are only moved.
const watchedParts = 32

// A partCopy is one host's copy of a counter.
type partCopy struct {
	exists    bool
	value     int
	mayBeLost bool
	doubt     plan.Term
}

// copies are what one host has of the parts.
type copies struct {
	plan *plan.Plan // The copies follow this plan.
	of   [watchedParts]partCopy
	// filled has the hosts to which this one has sent its parts, besides their holders.
	filled [watchedParts][]plan.Process
}

// values has the latest answered value of each counter.
type values struct {
	latest    [watchedParts]int
	isExcused [watchedParts]bool // A host has reported that it has left with the value.
}

func (v *values) excuse(lost *copies) {
	for part, c := range lost.of {
		v.isExcused[part] = v.isExcused[part] || c.exists
	}
}

// follow makes the copies of a host follow its committed plan.
func (h *host) follow() {
	before, committed := h.copies.plan, h.voter.Committed()
	if before == committed {
		return
	}
	h.copies.plan = committed
	for part := range watchedParts {
		place, c := &committed.Places[part], &h.copies.of[part]
		isNewTerm := before == nil || before.Places[part].Term != place.Term
		h.copies.filled[part] = slices.DeleteFunc(h.copies.filled[part], func(to plan.Process) bool { return isNewTerm || !place.Has(to) })
		switch {
		case !place.Has(h.process):
			*c = partCopy{}
		case place.Server() != h.process:
		case isNewTerm && place.Start != plan.Continued:
			*c = partCopy{exists: true, mayBeLost: place.Start == plan.AfterLoss, doubt: committed.Doubt}
		case c.doubt != committed.Doubt:
			c.doubt = committed.Doubt
			c.mayBeLost = true
		}
	}
}

// follows reports whether a host takes the changes of a part from its server.
func follows(follower, server *host, part int) bool {
	ours, theirs := follower.copies.plan, server.copies.plan
	return reaches(server, follower) && ours.IsLive(server.process) &&
		ours.Places[part].Term == theirs.Places[part].Term && ours.Places[part].Has(follower.process)
}

// fill lets a server copy its parts to the wanted hosts, and returns those that are no holders yet.
func (w *world) fill(h *host) (filled []plan.Filled) {
	if h.copies.plan == nil {
		return nil
	}
	for part := range h.copies.plan.Places {
		place := &h.copies.plan.Places[part]
		for _, to := range place.Wanted {
			if place.Server() != h.process || slices.Contains(place.Holders, to) || !follows(w.host(to), h, part) {
				continue
			}
			filled = append(filled, plan.Filled{Part: part, Host: to})
			if part < watchedParts {
				w.host(to).copies.of[part] = h.copies.of[part]
				h.copies.filled[part] = append(h.copies.filled[part], to)
			}
		}
	}
	return filled
}

// serve lets a host increment each counter that it may serve.
func (w *world) serve(h *host) {
	if !h.voter.Lease().Holds(w.now) {
		return
	}
	for part := range watchedParts {
		place, accepted := &h.copies.plan.Places[part], &h.voter.Accepted().Places[part]
		if place.Server() != h.process || accepted.Term != place.Term {
			continue
		}
		holders := slices.Concat(place.Holders, h.copies.filled[part])
		if slices.ContainsFunc(holders, func(to plan.Process) bool { return !follows(w.host(to), h, part) }) {
			continue
		}
		c := h.copies.of[part]
		if !c.exists || (c.value != w.values.latest[part] && !c.mayBeLost && !w.values.isExcused[part]) {
			w.t.Errorf("%s answers %+v for part %d, whose value is %d, after:\n%s", h.name, c, part, w.values.latest[part], strings.Join(w.log, "\n"))
			return
		}
		w.values.latest[part]++
		w.values.isExcused[part] = false
		for _, to := range holders {
			w.host(to).copies.of[part] = partCopy{exists: true, value: w.values.latest[part], doubt: c.doubt}
		}
	}
}
