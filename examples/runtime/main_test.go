package main

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/udp"
)

// A member runs the example on a socket of its own.
type member struct {
	conn          *udp.Conn
	leave         context.CancelFunc
	notifications chan swim.Notification[swim.ID] // closed when run has returned
}

func start(t *testing.T, seeds ...string) *member {
	t.Helper()
	conn, err := udp.Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, leave := context.WithCancel(t.Context())
	t.Cleanup(leave)
	m := &member{conn, leave, make(chan swim.Notification[swim.ID], 1000)}
	ids, err := parseSeeds(seeds)
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		defer close(m.notifications)
		result <- run(ctx, conn, ids, func(n swim.Notification[swim.ID]) { m.notifications <- n })
	}()
	t.Cleanup(func() {
		conn.Close()
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
	return m
}

// await returns the next notification of a kind, or false if run returns first.
func (m *member) await(t *testing.T, kind swim.NotificationKind) (swim.Notification[swim.ID], bool) {
	t.Helper()
	for timeout := time.After(time.Minute); ; {
		select {
		case n, running := <-m.notifications:
			if !running || n.Kind == kind {
				return n, running
			}
		case <-timeout:
			t.Fatalf("no notification %v", kind)
		}
	}
}

// want waits for a notification about another member, and checks its state.
func (m *member) want(t *testing.T, kind swim.NotificationKind, about *member, state swim.State) {
	t.Helper()
	n, _ := m.await(t, kind)
	if n.Member.ID.Addr().AddrPort() != about.conn.LocalAddr() || n.Member.State != state {
		t.Fatalf("got %v, want %v of %v as %v", n, kind, about.conn.LocalAddr(), state)
	}
}

func TestMembersJoinLeaveAndReturnFromRun(t *testing.T) {
	t.Parallel()
	a := start(t)
	b := start(t, a.conn.LocalAddr().String())
	a.want(t, swim.NotifyUp, b, swim.Alive)
	b.want(t, swim.NotifyUp, a, swim.Alive)
	b.leave()
	a.want(t, swim.NotifyDown, b, swim.Left)
	a.leave() // it is alone by now
	for _, m := range []*member{a, b} {
		m.want(t, swim.NotifyDefunct, m, swim.Left)
		if n, running := m.await(t, swim.NotifyDefunct); running {
			t.Errorf("run goes on after leaving: %v", n)
		}
	}
}

func TestCrashIsDetected(t *testing.T) {
	long.Only(t)
	t.Parallel()
	a := start(t)
	b := start(t, a.conn.LocalAddr().String())
	a.want(t, swim.NotifyUp, b, swim.Alive)
	b.want(t, swim.NotifyUp, a, swim.Alive)
	b.conn.Close()
	a.want(t, swim.NotifyDown, b, swim.Down)
}
