package main

import (
	"context"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
)

// startNode starts a member on loopback, with a key, a name and two tags. The first member has no
// seed.
func startNode(name, seed string) (*selkie.Node, error) {
	cfg := selkie.Config{
		Keys: []selkie.Key{{1}},
		Name: name,
		Tags: map[string]string{"role": "cache", "zone": "eu-west-1a"},
	}
	if seed != "" {
		cfg.Seeds = []string{seed}
	}
	return selkie.Start(context.Background(), cfg)
}

// startCluster starts members that join the first one, with a pause after each. It returns when all
// know all names, or else when the time limit has passed. firstIDs are the identities with which
// they started.
func startCluster(cfg config, pause time.Duration) (nodes []*selkie.Node, firstIDs []selkie.ID, converged bool, err error) {
	deadline := time.Now().Add(cfg.limit)
	seed := ""
	for i := range cfg.members {
		if time.Now().After(deadline) {
			return nodes, firstIDs, false, nil
		}
		node, err := startNode(fmt.Sprint("cache-", i), seed)
		if err != nil {
			return nil, nil, false, err
		}
		nodes, firstIDs = append(nodes, node), append(firstIDs, node.Self().ID)
		seed = nodes[0].Self().Addr().String()
		time.Sleep(pause)
	}
	for _, node := range nodes {
		if !awaitNames(node, cfg.members, deadline) {
			return nodes, firstIDs, false, nil
		}
	}
	return nodes, firstIDs, true, nil
}

// startConverged is startCluster for benchmarks that can measure nothing without a complete
// cluster.
func startConverged(cfg config, pause time.Duration) ([]*selkie.Node, error) {
	nodes, _, converged, err := startCluster(cfg, pause)
	if err == nil && !converged {
		err = errNotConverged(cfg)
	}
	return nodes, err
}

func errNotConverged(cfg config) error {
	return fmt.Errorf("the %d members did not know each other within %v", cfg.members, cfg.limit)
}

// awaitNames reports whether a node comes to know the names of that many live members before the
// deadline.
func awaitNames(node *selkie.Node, members int, deadline time.Time) bool {
	for knownNames(node) < members {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(5 * time.Millisecond)
	}
	return true
}

func knownNames(node *selkie.Node) (count int) {
	for m := range node.Members() {
		if m.State == selkie.Alive && m.Name() != "" {
			count++
		}
	}
	return count
}
