package mapjoin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/discovery"
	"github.com/selkie-go/selkie/swim"
)

// This file compares the maps of a node that has moved with those of its seeds and callers (rule
// K3).

const (
	// minPause is the shortest time between two comparisons with a member that fails.
	minPause = 5 * time.Second
	// pauseFactor prolongs the pause after a long comparison, which is a load on the other cluster.
	pauseFactor = 10
)

// A candidate is a member that has answered at an address, or has called the node.
type candidate struct {
	at     netip.AddrPort
	id     swim.ID
	isSeed bool
}

// A verdict is the result of a comparison.
type verdict struct {
	kind verdictKind
	why  string // It is set for the kinds differs and unreadable.
}

type verdictKind uint8

const (
	pending    verdictKind = iota // The first comparison has not ended.
	related                       // The two have a common write.
	harmless                      // The candidate would lose nothing, but could link us to a seed that would.
	differs                       // The candidate may be of another cluster, which our entries would change.
	unreadable                    // The candidate runs, but its maps cannot be read.
	silent                        // The candidate has stopped.
)

// SeedScreen returns a screen that waits until a seed passes, or nil unless the node has moved.
func (j *Judge) SeedScreen() discovery.Screen {
	m := j.move
	if m == nil {
		return nil
	}
	return func(ctx context.Context, at netip.AddrPort, member swim.ID) error {
		j.cfg.Loop.DoIfOpen(func() { m.object(at, pending) })
		for !j.examine(ctx, m, candidate{at: at, id: member, isSeed: true}) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		return nil
	}
}

// Admits reports whether the core may have a packet. While the node has moved, the packet of a
// sender that is no active member only begins a comparison.
func (j *Judge) Admits(from swim.ID) bool {
	m, l := j.move, j.cfg.Loop
	if m == nil || l.IsActiveAt(from.Addr()) {
		return true
	}
	if _, hasPassed := m.passed[from]; hasPassed {
		return true
	}
	if !m.held[from] && len(m.held) < maxCallers {
		m.held[from] = true
		l.Go(func() {
			j.examine(l.Context(), m, candidate{at: from.Addr().AddrPort(), id: from})
			l.DoIfOpen(func() { delete(m.held, from) })
		})
	}
	return false
}

// examine compares our maps with those of a candidate, and reports whether it may join. If it may
// not, examine first waits until the next comparison is due. It does not run on the loop.
func (j *Judge) examine(ctx context.Context, m *move, c candidate) (hasPassed bool) {
	l := j.cfg.Loop
	if l.Ask(func() bool { return j.move != m || j.isMemberAt(c.at) }) {
		return ctx.Err() == nil
	}
	began := time.Now()
	v := j.verdictOn(ctx, m, c)
	pause := minPause
	if v.kind == differs {
		pause = max(minPause, pauseFactor*time.Since(began))
	}
	l.DoIfOpen(func() {
		stayedOutside := m.hasSeedThat(differs)
		m.noteObjection(c, v.kind)
		if m.hasSeedThat(differs) != stayedOutside {
			j.cfg.SaveOrigin()
		}
	})
	if v.kind == harmless && j.awaitSeeds(ctx, m) != nil {
		return false
	}
	l.DoIfOpen(func() {
		hasPassed = m.decide(c, v, pause)
		j.Upkeep(time.Now())
	})
	if !hasPassed {
		_ = chans.Sleep(ctx, pause) // The caller looks at the context.
	}
	return hasPassed
}

// awaitSeeds waits until the seeds have had their time, and all that have answered were compared.
func (j *Judge) awaitSeeds(ctx context.Context, m *move) error {
	if err := chans.Sleep(ctx, seedsTime-time.Since(m.began)); err != nil {
		return err
	}
	return j.cfg.Loop.Await(ctx, func() bool { return j.move != m || !m.hasSeedThat(pending) })
}

// verdictOn compares our maps with those of a candidate. It does not run on the loop.
func (j *Judge) verdictOn(ctx context.Context, m *move, c candidate) verdict {
	found, err := j.compare(ctx, c.at, c.id)
	isFamiliar := !m.hasNewSeeds || slices.Contains(m.formerMembers, c.id.Addr().AddrPort())
	switch {
	case found.HasCommonWrite:
		return verdict{kind: related}
	case found.Overwriting != nil:
		e := found.Overwriting
		return verdict{differs, fmt.Sprintf("it would overwrite the key %q of the map %q there", e.Key, e.Map)}
	case err != nil && !j.cfg.Finder.Answers(ctx, c.at):
		return verdict{kind: silent}
	case err != nil:
		return verdict{unreadable, fmt.Sprintf("it cannot compare their maps without a TCP connection (%v)", err)}
	case isFamiliar || j.isEmpty(ctx, c.at, c.id):
		return verdict{kind: harmless}
	}
	return verdict{differs, "nothing shows that the two are of one cluster"}
}
