package describe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/wallclock"
)

// A Resolver is the part of a [selkie.Node] that knows the endpoints of services.
type Resolver interface {
	Resolve(ctx context.Context, name string) (selkie.EndpointSet, error)
}

// ResolveNow calls [selkie.Node.Resolve], but fails instead of waiting for the node to join.
func ResolveNow(node Resolver, name string) (selkie.EndpointSet, error) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return node.Resolve(ctx, name)
}

// IsLastKnown reports whether an endpoint is stale because the node may be cut off, and not because
// its agent restarts.
func IsLastKnown(e selkie.Endpoint) bool { return e.Stale && !IsRestarting(e.Member()) }

// StaleProblems returns the problem [selkie.ProblemStale] if a node answers with last known
// endpoints. It waits for the node only if a member with services is absent.
func StaleProblems(node *selkie.Node) []client.Problem {
	absent := make(map[string]bool)
	for m := range node.Members() {
		if m.State == selkie.Down || HasLeftForRestart(m) {
			for s := range m.Services() {
				absent[s.Name] = true
			}
		}
	}
	var names []string
	since := time.Now()
	for name := range absent {
		set, _ := ResolveNow(node, name) // A node that knows no endpoints has no stale ones.
		for _, e := range set.All() {
			if !IsLastKnown(e) {
				continue
			}
			names = append(names, name)
			if e.Member().Since.Before(since) {
				since = e.Member().Since
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []client.Problem{{Kind: string(selkie.ProblemStale), Since: wallclock.Of(since), Text: ExplainStale(names)}}
}

// ExplainStale says why the answers for some services have last known endpoints.
func ExplainStale(services []string) string {
	const most = 5
	names := slices.Compact(slices.Sorted(slices.Values(services)))
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("and %d more", len(names)-most))
	}
	return "this member cannot tell whether it is cut off or the others have failed, so it keeps answering with the last known endpoints of " +
		strings.Join(names, ", ") + ": check its network and firewall, or run 'selkie remove' for members that are really gone"
}
