package rpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/swim"
)

// startWithPreferredRelay returns a caller that is cut off from number 1, and prefers number 3.
func (n *network) startWithPreferredRelay(t *testing.T) *Endpoint {
	n.isCut = true
	c := n.start(t)
	c.cfg.Relays = func(swim.ID) (preferred, random swim.ID) { return member(3), member(2) }
	return c
}

// replaceFeatures changes what an endpoint learns when it asks for the features of one member.
func replaceFeatures(c *Endpoint, of int, ask func(context.Context) (feature.Set, error)) {
	usual := c.cfg.Features
	c.cfg.Features = func(ctx context.Context, id swim.ID) (feature.Set, error) {
		if id == member(of) {
			return ask(ctx)
		}
		return usual(ctx, id)
	}
}

func staySilent(ctx context.Context) (feature.Set, error) {
	select {
	case <-ctx.Done():
	case <-time.After(10 * roundTrip):
	}
	return 0, errSilent
}

func beOlder(context.Context) (feature.Set, error) { return 0, nil }

func wantCallThrough(t *testing.T, c *Endpoint, relay int, within time.Duration) {
	t.Helper()
	began := time.Now()
	answer, err := c.Call(t.Context(), member(1), []byte("ab"), 0)
	assert.Must(t, err)
	assert.Equal(t, "the answer", string(answer), "ba")
	assert.AtMost(t, "the time", time.Since(began), within+roundTrip/10)
	_, remembered := c.ways(callClass{to: member(1)})
	assert.Equal(t, "the relay of the next call", remembered.via, member(relay))
}

func TestPreferredRelayThatAnswersIsTheOnlyOneAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(network).startWithPreferredRelay(t)
		replaceFeatures(c, 2, func(context.Context) (feature.Set, error) {
			t.Error("the random relay is asked")
			return 0, errSilent
		})
		wantCallThrough(t, c, 3, 0)
	})
}

func TestPreferredRelayThatFailsDelaysACallByAtMostARoundTrip(t *testing.T) {
	for name, test := range map[string]struct {
		from, to int
		fault    func(context.Context) (feature.Set, error)
		delay    time.Duration
	}{
		"it is dead or paused": {0, 3, staySilent, roundTrip},
		"it misses the target": {3, 1, staySilent, roundTrip},
		"it is older":          {0, 3, beOlder, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := new(network)
				c := n.startWithPreferredRelay(t)
				replaceFeatures(n.couriers[test.from], test.to, test.fault)
				wantCallThrough(t, c, 2, test.delay)
			})
		})
	}
}

func TestSlowPreferredRelayIsAwaitedIfTheOtherFails(t *testing.T) {
	for _, fault := range []func(context.Context) (feature.Set, error){beOlder, staySilent} {
		synctest.Test(t, func(t *testing.T) {
			n := &network{work: 3 * roundTrip}
			c := n.startWithPreferredRelay(t)
			replaceFeatures(c, 2, fault)
			wantCallThrough(t, c, 3, n.work)
		})
	}
}
