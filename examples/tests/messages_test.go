package tests

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// startPair starts two nodes that know each other.
func startPair(t *testing.T) (a, b *selkie.Node) {
	t.Helper()
	network := mem.NewNetwork()
	a, b = start(t, network, 1, selkie.Config{}), start(t, network, 2, selkie.Config{Seeds: []string{"10.0.0.1"}})
	if err := b.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return a, b
}

func TestSyncedWriteIsAtTheOtherMember(t *testing.T) {
	write := func(ctx context.Context, node *selkie.Node) error {
		settings := node.Map("settings")
		if err := settings.Set("rate", []byte("100")); err != nil {
			return err
		}
		return node.Sync(ctx) // optional: wait until the write is safe
	}
	watch := func(ctx context.Context, node *selkie.Node, w io.Writer) {
		for entry := range node.Map("settings").Watch(ctx) {
			fmt.Fprintf(w, "%s=%s\n", entry.Key, entry.Value) // Value is nil after a deletion
		}
	}
	synctest.Test(t, func(t *testing.T) {
		a, b := startPair(t)
		if err := write(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		go watch(t.Context(), a, &got)
		synctest.Wait()
		if got.String() != "rate=100\n" {
			t.Errorf("the watcher printed %q", got.String())
		}
	})
}

func TestFirstBatchHasTheWholeMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, node := startPair(t)
		for _, key := range []string{"burst", "rate"} {
			if err := node.Map("settings").Set(key, []byte("100")); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var got []selkie.Entry
		apply := func(batch []selkie.Entry) { got = batch; cancel() }
		for batch := range node.Map("settings").WatchBatches(ctx) {
			apply(batch) // the first call gets the whole map
		}
		if len(got) != 2 {
			t.Errorf("the first batch is %v", got)
		}
	})
}

func TestOneLoopReceivesMessagesAndRequests(t *testing.T) {
	receive := func(ctx context.Context, node *selkie.Node, w io.Writer) {
		for m := range node.Receive(ctx) {
			switch m.Kind {
			case selkie.KindRequest:
				_ = m.Respond(bytes.ToUpper(m.Payload))
			case selkie.KindDirect, selkie.KindBroadcast:
				fmt.Fprintf(w, "%v says %q\n", m.From.Addr(), m.Payload)
			}
		}
	}
	synctest.Test(t, func(t *testing.T) {
		other, node := startPair(t)
		ctx, member := t.Context(), other.Self()
		var got strings.Builder
		go receive(ctx, other, &got)
		if err := node.Send(ctx, member.ID, []byte("reload")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		answer, err := node.Request(ctx, member.ID, []byte("hello"))
		if err != nil || string(answer) != "HELLO" {
			t.Errorf("the answer is %q, %v", answer, err)
		}
		synctest.Wait()
		if got.String() != "10.0.0.2:7946 says \"reload\"\n" {
			t.Errorf("the receiver printed %q", got.String())
		}
	})
}
