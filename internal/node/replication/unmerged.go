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

// This file finds out whether it does harm that we have merged values without their function.

// unmerged is the state of that check.
type unmerged struct {
	isChecking atomic.Bool

	mu      sync.Mutex
	harm    string // as of the last check
	dispute dispute
}

// A dispute is a merged value of ours that repairs with a member have left different from its own.
type dispute struct {
	value       *replica.Entry // nil if there is no dispute
	with        swim.ID
	first, last time.Time // of those repairs
}

const (
	// disputePeriods is after how many periods a dispute is a problem. A member with the function ends it at once.
	disputePeriods = 5
	// maxAsked is how many members one check asks for their functions.
	maxAsked = 4
)

// noteRepair notes the value that is disputed after a repair with a member, or nil.
func (u *unmerged) noteRepair(with swim.ID, value *replica.Entry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch d := &u.dispute; {
	case value != nil && value == d.value:
		d.with, d.last = with, time.Now()
	case d.value == nil || d.with == with:
		*d = dispute{value, with, time.Now(), time.Now()}
	}
}

// Unmerged returns a sentence if we lack the merge function of a map, and our copy of it is the only one or keeps
// differing. It does not wait: it begins the next check, and returns the result of the last one.
func (m *Maps) Unmerged() string {
	u := &m.unmerged
	isNeeded := m.Status().hasUnmerged && m.IsComplete() && m.cfg.HasMembers() && m.cluster.Refusal() == nil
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
		u.harm, u.dispute = "", dispute{}
	}
	return u.harm
}

func (m *Maps) checkUnmerged(ctx context.Context) (harm string) {
	var writers map[string]uint64
	m.With(func(s *replica.Store) { writers = s.Unmerged() })
	members := m.cluster.Members()
	for _, name := range slices.Sorted(maps.Keys(writers)) {
		if m.hasNobody(ctx, members, name, writers[name]) {
			return fmt.Sprintf("no active member has the merge function of the map %q, and this member keeps only the latest "+
				"write to each key: start a program that has the function, or delete the entries", name)
		}
	}
	if d := m.currentDispute(members); d.value != nil && d.last.Sub(d.first) >= disputePeriods*m.cfg.Period {
		return fmt.Sprintf("this member lacks the merge function of the map %q, and its value of %q differs from that at %v: "+
			"upgrade the members of older releases, or write the key again", d.value.Map, d.value.Key, d.with.Addr())
	}
	return ""
}

// currentDispute returns the dispute, after ending it if its value or its member is gone.
func (m *Maps) currentDispute(members Members) (d dispute) {
	u := &m.unmerged
	m.With(func(s *replica.Store) {
		u.mu.Lock()
		defer u.mu.Unlock()
		if d = u.dispute; d.value != nil && (keyOf(d.value).in(s) != d.value || !members.IsActive(d.with)) {
			d, u.dispute = dispute{}, dispute{}
		}
	})
	return d
}

// hasNobody reports whether all active members are known to lack the merge function of a map. It asks a few that have
// not said so yet, beginning with a writer of the map, who usually is the only one that has to be asked.
func (m *Maps) hasNobody(ctx context.Context, members Members, name string, writer uint64) bool {
	var unknown []swim.ID
	for _, id := range members.Active() {
		switch l, isKnown := m.functions.of(id); {
		case !isKnown:
			unknown = append(unknown, id)
		case l.mayHave(name):
			return false
		}
	}
	rand.Shuffle(len(unknown), func(i, j int) { unknown[i], unknown[j] = unknown[j], unknown[i] })
	if i := slices.IndexFunc(unknown, func(id swim.ID) bool { return m.cfg.WriterOf(id) == writer }); i > 0 {
		unknown[0], unknown[i] = unknown[i], unknown[0]
	}
	for _, id := range unknown[:min(len(unknown), maxAsked)] {
		if l, err := m.askFunctions(ctx, id); err != nil || l.mayHave(name) {
			return false
		}
	}
	return len(unknown) <= maxAsked
}

// askFunctions returns the functions of a member of any release.
func (m *Maps) askFunctions(ctx context.Context, id swim.ID) (functionList, error) {
	_, flags, err := m.call(ctx, id, replica.Put()) // it changes nothing, and has a short answer
	if err != nil && !errors.Is(err, rpc.ErrOlder) {
		return functionList{}, err
	}
	return m.functionsOf(ctx, id, flags)
}
