package nodes

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

var errCalledOff = errors.New("called off")

// calledOff returns a context that has ended with errCalledOff.
func calledOff() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(errCalledOff)
	return ctx
}

func wantCalledOff(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, errCalledOff) {
		t.Errorf("%s returned %v, want the cause of the context", what, err)
	}
}

func TestNothingIsSentWithAContextThatHasEnded(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		var received atomic.Int32
		for _, topic := range []*selkie.Topic{a.Topic(""), a.Topic("jobs"), b.Topic(""), b.Topic("jobs")} {
			go func() {
				for range topic.Receive(t.Context()) {
					received.Add(1)
				}
			}()
		}
		assert.Must(t, a.Topic("jobs").Send(t.Context(), b.Self().ID, nil)) // a has learnt the features of b
		time.Sleep(time.Second)
		received.Store(0)

		ctx := calledOff()
		for _, to := range []selkie.ID{b.Self().ID, a.Self().ID} {
			wantCalledOff(t, "Send", a.Send(ctx, to, nil))
			wantCalledOff(t, "Send of a topic", a.Topic("jobs").Send(ctx, to, nil))
			_, err := a.Request(ctx, to, nil)
			wantCalledOff(t, "Request", err)
			_, err = a.Topic("jobs").Request(ctx, to, nil)
			wantCalledOff(t, "Request of a topic", err)
		}
		responses := slices.Collect(a.RequestAll(ctx, nil, a.Members()))
		assert.Equal(t, "responses", len(responses), 2)
		for _, r := range responses {
			wantCalledOff(t, "RequestAll", r.Err)
		}
		time.Sleep(time.Second)
		assert.Equal(t, "received messages", received.Load(), 0)
	})
}

func TestPingWithAContextThatHasEndedSendsNoPacket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := nodetest.Pair(t, network)
		synctest.Wait()
		before := network.Stats().Sent
		_, err := a.Ping(calledOff(), b.Self().ID)
		wantCalledOff(t, "Ping", err)
		synctest.Wait()
		assert.Equal(t, "packets", network.Stats().Sent, before)
	})
}

func TestJoinWithAContextThatHasEndedChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		seed := nodetest.Start(t, network, parttest.Addr(0))
		n := nodetest.Start(t, network, parttest.Addr(1))
		err := n.Join(calledOff(), parttest.Addr(0))
		wantCalledOff(t, "Join", err)
		assert.Equal(t, "the error wraps ErrNoSeed", errors.Is(err, selkie.ErrNoSeed), true)
		assert.Equal(t, "the error", err.Error(), "selkie: no seed answered: none was asked: called off")
		time.Sleep(time.Minute)
		nodetest.WantStates(t, seed, selkie.Alive, 1)

		assert.Must(t, n.Leave(t.Context()))
		wantCalledOff(t, "Join after Leave", n.Join(calledOff(), parttest.Addr(0)))
		assert.Equal(t, "state", n.Self().State, selkie.Left)
	})
}

func TestSyncWithAContextThatHasEndedConfirmsNothing(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, _ *selkie.Node) {
		assert.Must(t, a.Map("m").Set("k", nil))
		for range 2 { // before and after the write has arrived
			err := a.Sync(calledOff())
			wantCalledOff(t, "Sync", err)
			assert.Equal(t, "the error wraps ErrUnconfirmed", errors.Is(err, selkie.ErrUnconfirmed), true)
			time.Sleep(time.Second)
		}
	})
}

func TestSequencesWithAContextThatHasEndedAreEmpty(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, _, b *selkie.Node) {
		assert.Must(t, b.Map("m").Set("k", nil))
		assert.Equal(t, "events", len(slices.Collect(b.Watch(calledOff()))), 0)
		assert.Equal(t, "entries", len(slices.Collect(b.Map("m").Watch(calledOff()))), 0)
		assert.Equal(t, "messages", len(slices.Collect(b.Receive(calledOff()))), 0)
	})
}

func TestLeaveWithAContextThatHasEndedStillLeaves(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		wantCalledOff(t, "Leave", b.Leave(calledOff()))
		time.Sleep(time.Second)
		nodetest.WantState(t, a, parttest.Addr(1), selkie.Left)
	})
}

func TestStartWithAContextThatHasEndedClosesItsTransport(t *testing.T) {
	t.Parallel()
	network, at := mem.NewNetwork(), netip.MustParseAddrPort(parttest.Addr(0))
	conn, err := network.Listen(at)
	assert.Must(t, err)
	n, err := selkie.Start(calledOff(), selkie.Config{Transport: conn})
	if wantCalledOff(t, "Start", err); err == nil {
		assert.Must(t, n.Close())
	}
	conn, err = network.Listen(at)
	assert.Must(t, err)
	assert.Must(t, conn.Close())
}
