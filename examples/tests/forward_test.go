package tests

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/simnet"
)

const attemptTimeout = 500 * time.Millisecond

// askInTurn asks the owner of a key directly, and then through each of the next two owners.
func askInTurn(ctx context.Context, node *selkie.Node, key string) (answer []byte, err error) {
	err = errors.New("the key has no owner")
	topic := node.Topic("serve")
	for _, owner := range node.Owners(key, 3) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		answer, err = topic.Request(attempt, owner.ID, []byte(key))
		cancel()
		if err == nil {
			break
		}
		topic = node.Topic("forward")
	}
	return answer, err
}

// forward passes a request on to the owner of its key, who serves or refuses it.
func forward(ctx context.Context, node *selkie.Node, m selkie.Message) error {
	owners := node.Owners(string(m.Payload), 1)
	if len(owners) == 0 {
		return m.Refuse("the key has no owner")
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	answer, err := node.Topic("serve").Request(ctx, owners[0].ID, m.Payload)
	if err != nil {
		return m.Refuse(err.Error())
	}
	return m.Respond(answer)
}

func askOnlyTheOwner(ctx context.Context, node *selkie.Node, key string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*attemptTimeout)
	defer cancel()
	return node.Topic("serve").Request(ctx, node.Owners(key, 1)[0].ID, []byte(key))
}

// serveAndForward lets a node receive on both topics. Its own answer is its address.
func serveAndForward(ctx context.Context, node *selkie.Node) {
	go func() {
		for m := range node.Topic("serve").Receive(ctx) {
			m.Respond([]byte(node.Self().Addr().String()))
		}
	}()
	go func() {
		for m := range node.Topic("forward").Receive(ctx) {
			go forward(ctx, node, m)
		}
	}()
}

type asker func(ctx context.Context, node *selkie.Node, key string) ([]byte, error)

// countFailures lets each node ask for each key, and counts the calls without the owner's answer.
func countFailures(ctx context.Context, nodes []*selkie.Node, keys int, ask asker) int {
	var failures atomic.Int64
	var callers sync.WaitGroup
	for _, node := range nodes {
		callers.Go(func() {
			for i := range keys {
				key := fmt.Sprint("key-", i)
				answer, err := ask(ctx, node, key)
				if err != nil || string(answer) != node.Owners(key, 1)[0].Addr().String() {
					failures.Add(1)
				}
			}
		})
	}
	callers.Wait()
	return int(failures.Load())
}

// With -v and in its long form, this prints the figures of docs/performance.md.
func TestOwnersInTurnCarryRequestsAroundACutBetweenZones(t *testing.T) {
	t.Parallel()
	keys := long.Pick(10, 60)
	zoneOf := func(at netip.AddrPort) byte { return at.Addr().As4()[3] % 3 }
	inZone := func(cfg *selkie.Config) {
		cfg.Tags = map[string]string{"zone": fmt.Sprint(zoneOf(cfg.Transport.LocalAddr()))}
		cfg.Topics = []string{"serve", "forward"}
	}
	nodetest.OnSimulatedLAN(t, long.Pick(6, 9), func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		for _, node := range nodes {
			serveAndForward(t.Context(), node)
		}
		time.Sleep(20 * time.Second) // All members probe each other meanwhile.
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
			return zoneOf(from)+zoneOf(to) == 1
		})
		inTurn := countFailures(t.Context(), nodes, keys, askInTurn)
		direct := countFailures(t.Context(), nodes, keys, askOnlyTheOwner)
		t.Logf("of %d calls, %d fail with the recipe, and %d without it", keys*len(nodes), inTurn, direct)
		assert.Equal(t, "failures with the recipe", inTurn, 0)
		assert.Equal(t, "some calls fail without it", direct > 0, true)
	}, inZone)
}
