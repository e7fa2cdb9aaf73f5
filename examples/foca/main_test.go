package main

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/udp"
)

// The example joins a member over a real socket, sees it leave, and leaves itself.
func TestExampleJoinsAndLeaves(t *testing.T) {
	other, err := selkie.Start(t.Context(), selkie.Config{Wire: selkie.WireFoca, Insecure: true})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	conn, err := udp.Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var up, defunct bool
	run(ctx, conn, []string{other.Self().Addr().String()}, func(n swim.Notification[swim.ID]) {
		switch n.Kind {
		case swim.NotifyUp:
			up = true
			cancel() // it leaves
		case swim.NotifyDefunct:
			defunct = true
		}
	})
	if !up || !defunct {
		t.Errorf("joined %v, left %v", up, defunct)
	}
	waiting, end := context.WithTimeout(t.Context(), 20*time.Second)
	defer end()
	for range other.Watch(waiting) { // at first a snapshot
		if m, _ := other.Member(conn.LocalAddr()); m.State == swim.Left {
			return
		}
	}
	t.Error("the other one did not hear that it left")
}
