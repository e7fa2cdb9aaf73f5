package nodetest

import (
	"fmt"
	"net/netip"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/testhook"
)

// nodeParts has the parts of each node that a running test has started.
var nodeParts sync.Map

// StartWith starts a node with hooks. It is closed at the end of the test, which fails if its
// invariants do not hold.
func StartWith(t testing.TB, hooks testhook.Hooks, cfg selkie.Config) (*selkie.Node, error) {
	var parts []any
	hooks.Built = func(built ...any) { parts = built }
	hooks.Checked = func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	n, err := selkie.Start(testhook.With(t.Context(), hooks), cfg)
	if err != nil {
		return nil, err
	}
	nodeParts.Store(n, parts)
	t.Cleanup(func() {
		n.Close()
		nodeParts.Delete(n)
	})
	return n, nil
}

// Part returns the part of a node that has a type, such as *loop.Loop.
func Part[T any](n *selkie.Node) T {
	parts, _ := nodeParts.Load(n)
	for _, p := range parts.([]any) {
		if found, ok := p.(T); ok {
			return found
		}
	}
	panic(fmt.Sprintf("a node has no part of the type %v", reflect.TypeFor[T]()))
}

// OnLoop has something done by the goroutine that owns the protocol of a node.
func OnLoop(t *testing.T, n *selkie.Node, f func()) {
	t.Helper()
	if err := Part[*loop.Loop](n).Do(f); err != nil {
		t.Fatal(err)
	}
}

// Stall keeps the protocol of a node from running for some time, and returns afterwards.
func Stall(n *selkie.Node, d time.Duration) {
	Part[*loop.Loop](n).DoIfOpen(func() { time.Sleep(d) })
}

// Usable returns the addresses of a service that are usable by the member list alone, sorted.
func Usable(n *selkie.Node, service string) []netip.AddrPort { return insight.Of(n).Usable(service) }

// AnnounceFeatures makes a node imitate a release that has other features.
func AnnounceFeatures(t *testing.T, n *selkie.Node, ours peer.FeatureSet) {
	t.Helper()
	OnLoop(t, n, func() { Part[*peer.Features](n).SetOurs(ours) })
}

// ForgetFeatures makes a node ask the other members for their features again.
func ForgetFeatures(n *selkie.Node) {
	Part[*peer.Features](n).Prune(0, func(selkie.ID) bool { return false })
}
