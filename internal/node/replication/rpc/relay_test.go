package rpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

// startWithPreferredRelay returns a caller that is cut off from number 1, and prefers number 3.
func (n *network) startWithPreferredRelay(t *testing.T) *Endpoint {
	n.isCut = true
	c := n.start(t)
	c.cfg.Relays = func(swim.ID) (swim.ID, []swim.ID) { return member(3), []swim.ID{member(2)} }
	return c
}

// replaceGreeting changes the result of greeting one member.
func replaceGreeting(c *Endpoint, of int, ask func(context.Context) error) {
	usual := c.cfg.Greet
	c.cfg.Greet = func(ctx context.Context, id swim.ID) error {
		if id == member(of) {
			return ask(ctx)
		}
		return usual(ctx, id)
	}
}

func staySilent(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-time.After(10 * roundTrip):
	}
	return errSilent
}

func refuse(context.Context) error { return ErrRefused }

func wantCallThrough(t *testing.T, c *Endpoint, relay int, within time.Duration) {
	t.Helper()
	began := time.Now()
	answer, err := c.Call(t.Context(), member(1), []byte("ab"), 0)
	assert.Must(t, err)
	assert.Equal(t, "the answer", string(answer), "ba")
	assert.AtMost(t, "the time", time.Since(began), within+roundTrip/10)
	_, remembered := c.cfg.Paths.FirstWay(member(1), paths.Trial{Room: room})
	assert.Equal(t, "the relay of the next call", remembered, member(relay))
}

func TestPreferredRelayThatAnswersIsTheOnlyOneAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(network).startWithPreferredRelay(t)
		replaceGreeting(c, 2, func(context.Context) error {
			t.Error("the random relay is asked")
			return errSilent
		})
		wantCallThrough(t, c, 3, 0)
	})
}

func TestPreferredRelayThatFailsDelaysACallByAtMostARoundTrip(t *testing.T) {
	for name, test := range map[string]struct {
		from, to int
		fault    func(context.Context) error
		delay    time.Duration
	}{
		"it is dead or paused": {0, 3, staySilent, roundTrip},
		"it misses the target": {3, 1, staySilent, roundTrip},
		"it refuses":           {0, 3, refuse, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := new(network)
				c := n.startWithPreferredRelay(t)
				replaceGreeting(n.couriers[test.from], test.to, test.fault)
				wantCallThrough(t, c, 2, test.delay)
			})
		})
	}
}

func TestSlowPreferredRelayIsAwaitedIfTheOtherFails(t *testing.T) {
	for _, fault := range []func(context.Context) error{refuse, staySilent} {
		synctest.Test(t, func(t *testing.T) {
			n := &network{work: 3 * roundTrip}
			c := n.startWithPreferredRelay(t)
			replaceGreeting(c, 2, fault)
			wantCallThrough(t, c, 3, n.work)
		})
	}
}
