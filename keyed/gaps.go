package keyed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
)

// This file begins and ends the gap of a part, and the doubt in its values (rules T8 and T9).

func (p *part) openGap(lost plan.Loss, now store.Instant) {
	p.copy.Gap = store.Gap{Until: now + store.Instant(p.host.gapTime.Milliseconds()), Lost: lost}
	p.copy.Broken = now
}

// hasGap reports whether callers are told that a missing key may have been lost.
func (p *part) hasGap(now store.Instant) bool { return p.host.mode != evicting && p.copy.HasGap(now) }

// doubts reports whether callers are told that a value may be stale. That outlasts the gap, because
// waiting does not make a value any newer.
func (p *part) doubts(e store.Entry) bool { return e.IsDoubted && p.host.mode != evicting }

// reportsLoss reports whether any key of the part gives ErrLost.
func (p *part) reportsLoss(now store.Instant) bool {
	return p.host.mode != evicting && (p.copy.HasGap(now) || p.copy.Entries.HasDoubts())
}

// shortenGap ends a gap that has begun under a longer Config.GapTime than this host has. The end is
// copied, so that a host with the longer time cannot take the gap up again without its tombstones.
func (p *part) shortenGap(now store.Instant) {
	if p.hasGap(now) && now-p.copy.Broken >= store.Instant(p.host.gapTime.Milliseconds()) {
		p.endGap()
	}
}

func (p *part) acceptLoss(now store.Instant) {
	if p.reportsLoss(now) {
		p.copy.Entries.TrustAll()
		p.endGap()
	}
}

func (p *part) endGap() {
	p.copy.DropTombstones()
	p.copy.Gap = store.Gap{}
	p.commitWhole()
}

// acceptLoss asks all parts to accept their loss, a few at a time, because each sends a snapshot.
func (c *caller) acceptLoss(ctx context.Context) error {
	for first := 0; first < plan.Parts; first += partsAtOnce {
		var errs [partsAtOnce]error
		var asking sync.WaitGroup
		for i := range errs {
			asking.Go(func() { _, errs[i] = c.call(ctx, &call{part: first + i, op: opAcceptLoss}, changesNothing) })
		}
		asking.Wait()
		if err := cmp.Or(errs[:]...); err != nil {
			return partlyAccepted(err)
		}
	}
	return nil
}

// partlyAccepted turns the error of one part into that of AcceptLoss, which other parts may have
// applied.
func partlyAccepted(err error) error {
	if refused, ok := errors.AsType[notAppliedError](err); ok {
		err = refused.cause
	}
	if errors.Is(err, ErrIncompatible) {
		return fmt.Errorf("%w: accepting a loss needs hosts with the same type of values and a release after 0.13: %w", ErrUnknown, err)
	}
	return fmt.Errorf("%w: not all parts have accepted their loss, so try again: %w", ErrUnknown, err)
}
