package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file checks whether it is a problem that this node stores merged values for a map whose
// merge function it lacks.

// unmerged holds the state of the check for merged values whose function we lack.
type unmerged struct {
	isChecking atomic.Bool

	mu      sync.Mutex
	harm    string // The last check found this problem, if any.
	dispute dispute
}

// A dispute is a merged value that still differs from another member's value after synchronising
// with that member.
type dispute struct {
	value       *replica.Entry // The value is nil if there is no dispute.
	with        swim.ID
	first, last time.Time // The first and the last of the repairs ended at these times.
}

const (
	// disputePeriods is how many periods a dispute lasts before it is reported. A member with the
	// merge function ends it at once.
	disputePeriods = 5
	// maxAsked is how many members one check asks for their functions.
	maxAsked = 4
)

// noteRepair notes the value that is disputed after a repair with a member, or nil.
func (u *unmerged) noteRepair(with swim.ID, value *replica.Entry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch d := &u.dispute; {
	case value != nil && d.value != nil && (value == d.value || with == d.with):
		d.value = value
		d.last = time.Now()
	case d.value == nil || d.with == with:
		*d = dispute{value, with, time.Now(), time.Now()}
	}
}

func (u *unmerged) current() (harm string, d dispute) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.harm, u.dispute
}

// refer lets the repairs with another member decide the dispute.
func (u *unmerged) refer(to swim.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.dispute.with = to
}

// Unmerged returns a problem description if we lack the merge function of a map, and our copy of it
// is the only one or keeps differing. It does not wait: it begins the next check, and returns the
// result of the last one.
func (m *Maps) Unmerged() string {
	u := &m.unmerged
	isNeeded := m.Status().hasUnmerged && m.cfg.Joining.Standing().HasMembers() && m.cluster.Refusal() == nil
	if isNeeded && !u.isChecking.Swap(true) {
		m.cluster.Go(func(ctx context.Context) {
			defer u.isChecking.Store(false)
			harm := m.checkUnmerged(ctx)
			u.mu.Lock()
			defer u.mu.Unlock()
			u.harm = harm
		})
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if !isNeeded {
		u.harm = ""
		u.dispute = dispute{}
	}
	return u.harm
}

// checkUnmerged describes the problem, if there is any. A member that has not answered yet neither
// begins nor ends a problem.
func (m *Maps) checkUnmerged(ctx context.Context) (harm string) {
	var writers map[string]uint64
	m.With(func(s *replica.Store) { writers = s.Unmerged() })
	members := m.cluster.Members()
	before, d := m.unmerged.current()
	for _, name := range slices.Sorted(maps.Keys(writers)) {
		isFound, isCertain := m.findFunction(ctx, members, writers[name], func(l functionList) bool { return l.mayHave(name) })
		if isFound {
			continue
		}
		harm = fmt.Sprintf("no active member has the merge function of the map %q, and this member keeps only the latest "+
			"write to each key: start a program that has the function, or delete the entries", name)
		if isCertain || harm == before {
			return harm
		}
	}
	if d.value == nil {
		return ""
	}
	isCertain := m.reviewDispute(ctx, members, d)
	_, d = m.unmerged.current()
	if m.isLasting(d) && (isCertain || before != "") {
		return fmt.Sprintf("this member lacks the merge function of the map %q, and its value of %q differs from that at %v: "+
			"upgrade the members of older releases, or write the key again", d.value.Map, d.value.Key, d.with.Addr())
	}
	return ""
}

func (m *Maps) isLasting(d dispute) bool {
	return d.value != nil && d.last.Sub(d.first) >= disputePeriods*m.cfg.Period
}

// reviewDispute ends a dispute that is over, or in which only the other copy is wrong. It returns
// false if answers are missing.
func (m *Maps) reviewDispute(ctx context.Context, members Members, d dispute) (isCertain bool) {
	writer := d.value.Written.Writer
	// A member that names the function also counts revisions, so repairs give us its value.
	isFound, isCertain := m.findFunction(ctx, members, writer, func(l functionList) bool { return l.has(d.value.Map) })
	var isReplaced bool
	m.With(func(s *replica.Store) { isReplaced = keyOf(d.value).in(s) != d.value })
	if isFound || !members.IsActive(d.with) || (isReplaced && !m.isLasting(d)) {
		m.unmerged.noteRepair(d.with, nil)
		return true
	}
	if !m.isLasting(d) {
		return false
	}
	// Of the members of older releases, only the writer is known to have the function.
	judge := d.with
	for _, id := range members.Active() {
		if l, _ := m.functions.of(id); l.isOlder && m.cfg.WriterOf(id) == writer {
			judge = id
		}
	}
	if judge != d.with || isReplaced {
		m.unmerged.refer(judge)
		if _, err := m.repair(ctx, judge, false); err != nil {
			m.unmerged.refer(d.with)
			return false
		}
	}
	return isCertain
}

// findFunction reports whether the functions of an active member match, and whether enough members
// have answered to tell. It asks a few more, beginning with a writer of the map, who usually is the
// only one that has to be asked.
func (m *Maps) findFunction(ctx context.Context, members Members, writer uint64, matches func(functionList) bool) (isFound, isCertain bool) {
	var unknown []swim.ID
	for _, id := range members.Active() {
		switch l, isKnown := m.functions.of(id); {
		case !isKnown:
			unknown = append(unknown, id)
		case matches(l):
			return true, true
		}
	}
	rand.Shuffle(len(unknown), func(i, j int) { unknown[i], unknown[j] = unknown[j], unknown[i] })
	if i := slices.IndexFunc(unknown, func(id swim.ID) bool { return m.cfg.WriterOf(id) == writer }); i > 0 {
		unknown[0], unknown[i] = unknown[i], unknown[0]
	}
	for _, id := range unknown[:min(len(unknown), maxAsked)] {
		switch l, err := m.askFunctions(ctx, id); {
		case err != nil:
			return false, false
		case matches(l):
			return true, true
		}
	}
	return false, len(unknown) <= maxAsked
}

// askFunctions returns the merge functions of a member of any release.
func (m *Maps) askFunctions(ctx context.Context, id swim.ID) (functionList, error) {
	_, flags, err := m.call(ctx, id, replica.Put()) // An empty Put changes nothing, and has a short answer.
	if err != nil && !errors.Is(err, rpc.ErrOlder) {
		return functionList{}, err
	}
	return m.functionsOf(ctx, id, flags)
}
