package nodes

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// senderAndReceiver returns two members of one cluster. Only the receiver is configured.
func senderAndReceiver(t *testing.T, configure func(*selkie.Config)) (sender, receiver *selkie.Node) {
	network := mem.NewNetwork()
	sender, receiver = nodetest.Start(t, network, parttest.Addr(0)), nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), configure)
	time.Sleep(3 * time.Second)
	return sender, receiver
}

func TestCallbacksGetEachMessageOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var got []string
		a, b := senderAndReceiver(t, func(c *selkie.Config) {
			c.OnMessage = func(from selkie.ID, p []byte) { got = append(got, fmt.Sprintf("%v sent %d", from.Addr(), len(p))) }
			c.OnBroadcast = func(from selkie.ID, key string, p []byte) {
				got = append(got, fmt.Sprintf("%v %q %s", from.Addr(), key, p))
			}
		})
		assert.Must(t, a.Send(t.Context(), b.Self().ID, make([]byte, 100_000)))
		assert.Must(t, b.Send(t.Context(), b.Self().ID, []byte("me")))
		assert.Must(t, a.Broadcast([]byte("all")))
		assert.Must(t, b.Broadcast([]byte("own")))
		time.Sleep(5 * time.Second)
		assert.Must(t, b.Close())
		assert.Equal(t, "calls", got, []string{parttest.Addr(0) + " sent 100000", parttest.Addr(1) + " sent 2", parttest.Addr(0) + ` "" all`})
	})
}

func TestMessageWithoutACallbackIsRefusedOrReceived(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := senderAndReceiver(t, func(c *selkie.Config) { c.OnBroadcast = func(selkie.ID, string, []byte) {} })
		assert.WantError(t, "send", a.Send(t.Context(), b.Self().ID, nil), errors.ErrUnsupported)
		go func() {
			for m := range b.Receive(t.Context()) {
				assert.Equal(t, "received", m.Kind, selkie.KindRequest)
				m.Respond([]byte("yes"))
			}
		}()
		assert.Must(t, a.Broadcast([]byte("all")))
		time.Sleep(time.Second)
		answer, err := a.Request(t.Context(), b.Self().ID, nil)
		assert.Must(t, err)
		assert.Equal(t, "answer", string(answer), "yes")
	})
}

func TestSlowCallbackCausesCountedDropsAndDelaysClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		finished := 0
		a, b := senderAndReceiver(t, func(c *selkie.Config) {
			c.EventBuffer = 1
			c.OnMessage = func(selkie.ID, []byte) { time.Sleep(time.Minute); finished++ }
			c.OnBroadcast = func(selkie.ID, string, []byte) { finished++ }
		})
		for i, want := range []error{nil, nil, swim.ErrFull} {
			assert.WantError(t, "send", a.Send(t.Context(), b.Self().ID, nil), want)
			synctest.Wait()
			assert.Must(t, a.Broadcast([]byte{byte(i)}))
			time.Sleep(time.Second)
		}
		assert.Equal(t, "lost messages", b.Stats().MessagesLost, 1)
		assert.Equal(t, "lost broadcasts", b.Stats().BroadcastsLost, 2)
		assert.Must(t, b.Close())
		assert.Equal(t, "finished calls", finished, 1)
	})
}

func TestEventsHaveTheirEarlierNameAndCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(0))
		causes := make(map[selkie.EventKind]selkie.State)
		renamed := false
		go func() {
			for e := range n.Watch(t.Context()) {
				renamed = renamed || e.Kind == selkie.EventRenamed
				if e.Cause != nil {
					causes[e.Kind] = e.Cause.State
				}
			}
		}()
		leaving, failing := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(3 * time.Second)
		leaving.Close()
		leaving = nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		failing.Close()
		time.Sleep(time.Minute)
		assert.Must(t, leaving.Leave(t.Context()))
		synctest.Wait()
		assert.Equal(t, "renamed", renamed, true)
		assert.Equal(t, "causes", causes, map[selkie.EventKind]selkie.State{selkie.EventSuspect: selkie.Suspect, selkie.EventDown: selkie.Down, selkie.EventLeft: selkie.Left})
	})
}

func TestOnlyAMemberWithMetadataIsDescribed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := senderAndReceiver(t, func(c *selkie.Config) { c.Name = "b" })
		for _, n := range []*selkie.Node{a, b} {
			nodetest.WantStates(t, n, selkie.Alive, 2)
			for m := range n.Members() {
				assert.Equal(t, m.String(), m.Described(), m.ID == b.Self().ID)
			}
		}
	})
}

func TestKeyOfABroadcastFitsIntoAMap(t *testing.T) {
	t.Parallel()
	m := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0)).Map("m")
	assert.Must(t, m.Set(strings.Repeat("k", selkie.MaxKey), nil))
	assert.WantError(t, "a longer key", m.Set(strings.Repeat("k", selkie.MaxKey+1), nil), swim.ErrTooBig)
}
