package resolver

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/status"
)

// This file caches the endpoints of all services until the members or the results of pings change.
// The work runs on the callers' goroutines, not on the event loop.

// resolutionTime is how long a resolution is used while nothing has announced a change.
const resolutionTime = 100 * time.Millisecond

// A resolution has the endpoints of all services at one moment. It never changes.
type resolution struct {
	asked    time.Time
	services status.Part
	version  uint64 // The version of the pinger's evidence that was used.
	*listing
}

// awaitResolution returns the current resolution, once the node can resolve the given name, or will
// not know more by itself.
func (r *Resolver) awaitResolution(ctx context.Context, name string) (*resolution, error) {
	for {
		res, uninformed := r.resolution()
		if uninformed == nil && res.services.Extent == status.Pending {
			_, uninformed = res.resolve(name)
		}
		switch {
		case r.cfg.Loop.Context().Err() != nil:
			return nil, loop.ErrClosed
		case uninformed == nil:
			return res, nil
		case ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %w", uninformed, context.Cause(ctx))
		}
		// The next round notices that the context has ended or the node is closed.
		_ = r.cfg.Loop.Await(ctx, func() bool { return r.knowsMoreThan(res) })
	}
}

// knowsMoreThan reports whether a new resolution may answer a name that res could not. res is nil
// if the node had no member list. It runs on the event loop.
func (r *Resolver) knowsMoreThan(res *resolution) bool {
	if res == nil {
		return r.cfg.Published().Extent != status.Absent
	}
	return r.version.Load() != res.version || r.cfg.Members.View() != res.index.view
}

// resolution returns the current resolution, or why the node has no member list.
func (r *Resolver) resolution() (*resolution, error) {
	isCurrent := func(res *resolution) bool {
		return res != nil && res.index.view == r.cfg.Members.View() && res.version == r.version.Load() && time.Since(res.asked) < resolutionTime
	}
	if res := r.latest.Load(); isCurrent(res) {
		return res, nil
	}
	r.renewing <- struct{}{}
	defer func() { <-r.renewing }()
	before := r.latest.Load()
	if isCurrent(before) {
		return before, nil
	}
	res := &resolution{services: status.Stopped(loop.ErrClosed).Services}
	var v *view.View
	var evidence *catalog.Evidence
	r.cfg.Loop.DoIfOpen(func() {
		res.services = r.cfg.Update()
		res.version = r.version.Load()
		v = r.cfg.Members.View()
		evidence = r.cfg.Evidence()
	})
	if res.services.Extent == status.Absent {
		return nil, res.services.Why
	}
	if before != nil {
		res.listing = before.listing
	}
	res.asked = time.Now()
	res.listing = renewListing(res.listing, r.services.of(v), evidence, res.asked)
	r.latest.Store(res)
	return res, nil
}

// resolve returns the endpoints of a service, or an error if the node cannot tell that there are
// none.
func (res *resolution) resolve(name string) (Set, error) {
	set := res.endpointsOf(name)
	if res.services.IsComplete() || set != (Set{}) {
		return set, nil
	}
	for own := range res.index.view.Self().Selectable() {
		if own == name {
			return set, nil
		}
	}
	return set, fmt.Errorf("selkie: this member does not know the services of the cluster: %w", res.services.Why)
}

// Watch returns the results of [Resolver.Resolve]: the first as soon as there is one without an
// error, and another whenever the set differs. It ends with ctx, and when the node is closed.
func (r *Resolver) Watch(ctx context.Context, name string) iter.Seq[Set] {
	return func(yield func(Set) bool) {
		var last Set
		for isFirst := true; ctx.Err() == nil; {
			replaced := r.cfg.Members.Replaced()
			pinged := r.changed.Next()
			res, err := r.awaitResolution(ctx, name)
			if err != nil {
				return
			}
			current, unknown := res.resolve(name)
			if unknown == nil && (isFirst || !current.equal(last)) {
				if !yield(current) {
					return
				}
				last = current
				isFirst = false
			}
			var due <-chan time.Time
			if unknown != nil || res.index.census().DependsOnTime() {
				due = time.After(reviewInterval)
			}
			select {
			case <-replaced:
			case <-pinged:
			case <-due:
			case <-ctx.Done():
			case <-r.cfg.Loop.Stopped():
			}
		}
	}
}

// reviewInterval is how often a watcher looks for changes that only the passing of time causes.
const reviewInterval = time.Second
