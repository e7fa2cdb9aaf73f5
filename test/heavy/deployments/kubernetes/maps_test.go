package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// The scenarios write this entry, and look for it in the pods.
const mapName, mapKey, mapValue = "settings", "rate", "100"

var errNoEntry = errors.New("the entry of the shared map is missing")

func (p pod) hasEntry(ctx context.Context, token string) error {
	entry, err := p.agent(token).Entry(ctx, mapName, mapKey)
	if hasStatus(err, http.StatusNotFound) || err == nil && string(entry.Value) != mapValue {
		err = errNoEntry
	}
	if err != nil {
		return fmt.Errorf("%v: %w", p, err)
	}
	return nil
}

func haveEntry(ctx context.Context, pods []pod, token string) error {
	var errs []error
	for _, p := range pods {
		errs = append(errs, p.hasEntry(ctx, token))
	}
	return errors.Join(errs...)
}

// writeEntry writes the entry, and waits until all pods have it.
func (n *namespace) writeEntry() {
	n.t.Helper()
	n.Run(fmt.Sprintf(`kubectl exec "$WORKLOAD" -- selkie map set %s %s %s`, mapName, mapKey, mapValue))
	pods, token := n.readyPods(), n.secret("token")
	recipe.Eventually(n.t, time.Minute, func() error { return haveEntry(n.t.Context(), pods, token) })
}

// wantEntry checks that all pods have the entry now.
func (n *namespace) wantEntry() {
	n.t.Helper()
	if err := haveEntry(n.t.Context(), n.readyPods(), n.secret("token")); err != nil {
		n.t.Fatal(err)
	}
}

// guardEntry fails the test if a ready pod lacks the entry at any time before stop is called. A pod
// that does not answer is skipped, because it may just have been stopped.
func (n *namespace) guardEntry() (stop func()) {
	token := n.secret("token")
	return sample(n.t, func(ctx context.Context) error {
		for _, p := range n.pods.all() {
			if !p.Status.PodIP.IsValid() || p.terminating() || !p.ready() && !p.passesReadinessProbe() {
				continue
			}
			if err := p.hasEntry(ctx, token); errors.Is(err, errNoEntry) {
				return fmt.Errorf("in a ready pod: %w", err)
			}
		}
		return nil
	})
}

// sample runs check ten times a second in the background, until it fails, stop is called or the
// test ends.
func sample(t *testing.T, check func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := check(ctx); err != nil && ctx.Err() == nil {
				t.Errorf("at %s: %v", time.Now().Format(time.TimeOnly), err)
				return
			}
		}
	})
	stop = func() { cancel(); sampler.Wait() }
	t.Cleanup(stop)
	return stop
}
