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
	"github.com/selkie-go/selkie/selkietest"
)

// withPair runs a test with two nodes that know each other.
func withPair(t *testing.T, test func(t *testing.T, a, b *selkie.Node)) {
	t.Helper()
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *cluster) {
		test(t, c.Members()[0].Node(), c.Members()[1].Node())
	})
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
	withPair(t, func(t *testing.T, a, b *selkie.Node) {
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
	withPair(t, func(t *testing.T, _, node *selkie.Node) {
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
	withPair(t, func(t *testing.T, other, node *selkie.Node) {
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
