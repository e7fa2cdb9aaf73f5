package selkie

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// senderAndReceiver returns two members of one cluster. Only the receiver is configured.
func senderAndReceiver(t *testing.T, configure func(*Config)) (sender, receiver *Node) {
	network := mem.NewNetwork()
	sender, receiver = start(t, network, addr(0)), start(t, network, addr(1), seeds(addr(0)), configure)
	time.Sleep(3 * time.Second)
	return sender, receiver
}

func TestCallbacksGetEachMessageOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		a, b := senderAndReceiver(t, func(c *Config) {
			c.OnMessage = func(from ID, p []byte) { got = append(got, fmt.Sprintf("%v sent %d", from.Addr(), len(p))) }
			c.OnBroadcast = func(from ID, key string, p []byte) { got = append(got, fmt.Sprintf("%v %q %s", from.Addr(), key, p)) }
		})
		must(t, a.Send(t.Context(), b.Self().ID, make([]byte, 100_000)))
		must(t, b.Send(t.Context(), b.Self().ID, []byte("me")))
		must(t, a.Broadcast([]byte("all")))
		must(t, b.Broadcast([]byte("own")))
		time.Sleep(5 * time.Second)
		must(t, b.Close())
		equal(t, "calls", got, []string{addr(0) + " sent 100000", addr(1) + " sent 2", addr(0) + ` "" all`})
	})
}

func TestMessageWithoutACallbackIsRefusedOrReceived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := senderAndReceiver(t, func(c *Config) { c.OnBroadcast = func(ID, string, []byte) {} })
		wantError(t, "send", a.Send(t.Context(), b.Self().ID, nil), errors.ErrUnsupported)
		go func() {
			for m := range b.Receive(t.Context()) {
				equal(t, "received", m.Kind, KindRequest)
				m.Respond([]byte("yes"))
			}
		}()
		must(t, a.Broadcast([]byte("all")))
		time.Sleep(time.Second)
		answer, err := a.Request(t.Context(), b.Self().ID, nil)
		must(t, err)
		equal(t, "answer", string(answer), "yes")
	})
}

func TestSlowCallbackCausesCountedDropsAndDelaysClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finished := 0
		a, b := senderAndReceiver(t, func(c *Config) {
			c.EventBuffer = 1
			c.OnMessage = func(ID, []byte) { time.Sleep(time.Minute); finished++ }
			c.OnBroadcast = func(ID, string, []byte) { finished++ }
		})
		for i, want := range []error{nil, nil, swim.ErrFull} {
			wantError(t, "send", a.Send(t.Context(), b.Self().ID, nil), want)
			synctest.Wait()
			must(t, a.Broadcast([]byte{byte(i)}))
			time.Sleep(time.Second)
		}
		equal(t, "lost messages", b.Stats().MessagesLost, 1)
		equal(t, "lost broadcasts", b.Stats().BroadcastsLost, 2)
		must(t, b.Close())
		equal(t, "finished calls", finished, 1)
	})
}

func TestEventsHaveTheirEarlierNameAndCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := start(t, network, addr(0))
		causes := make(map[EventKind]State)
		renamed := false
		go func() {
			for e := range n.Watch(t.Context()) {
				renamed = renamed || e.Kind == EventRenamed
				if e.Cause != nil {
					causes[e.Kind] = e.Cause.State
				}
			}
		}()
		leaving, failing := start(t, network, addr(1), seeds(addr(0))), start(t, network, addr(2), seeds(addr(0)))
		time.Sleep(3 * time.Second)
		leaving.Close()
		leaving = start(t, network, addr(1), seeds(addr(0)))
		failing.Close()
		time.Sleep(time.Minute)
		must(t, leaving.Leave(t.Context()))
		synctest.Wait()
		equal(t, "renamed", renamed, true)
		equal(t, "causes", causes, map[EventKind]State{EventSuspect: Suspect, EventDown: Down, EventLeft: Left})
	})
}

func TestOnlyAMemberWithMetadataIsDescribed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := senderAndReceiver(t, func(c *Config) { c.Name = "b" })
		for _, n := range []*Node{a, b} {
			wantStates(t, n, Alive, 2)
			for m := range n.Members() {
				equal(t, m.String(), m.Described(), m.ID == b.Self().ID)
			}
		}
	})
}

func TestKeyOfABroadcastFitsIntoAMap(t *testing.T) {
	m := start(t, mem.NewNetwork(), addr(0)).Map("m")
	must(t, m.Set(strings.Repeat("k", MaxKey), nil))
	wantError(t, "a longer key", m.Set(strings.Repeat("k", MaxKey+1), nil), swim.ErrTooBig)
}
