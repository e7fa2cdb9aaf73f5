package presence

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkietest"
)

// A site is a cluster whose members have the table "online". Tests that need the internals of the
// node or the network use a world instead.
type site struct {
	*selkietest.Cluster[*member]
	t *testing.T
}

// atSite runs a test in virtual time, with members whose tables are ready.
func atSite(t *testing.T, size int, test func(*testing.T, site), configure ...func(*selkie.Config)) {
	t.Helper()
	start := func(ctx context.Context, cfg selkie.Config) (*member, error) {
		for _, change := range configure {
			change(&cfg)
		}
		node, err := selkie.Start(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return openMember(node)
	}
	selkietest.Run(t, size, start, func(t *testing.T, c *selkietest.Cluster[*member]) {
		s := site{c, t}
		s.awaitTables(10 * time.Second)
		test(t, s)
	})
}

func openMember(node *selkie.Node) (*member, error) {
	table, err := Open(node, "online")
	return &member{Table: table, addr: node.Self().Addr(), own: make(map[string]string)}, err
}

func (s site) member(i int) *member { return s.Members()[i].Program() }

// members returns the processes that are running.
func (s site) members() (running []*member) {
	for _, m := range s.Running() {
		running = append(running, m.Program())
	}
	return running
}

func (s site) checkTables() error { return checkTables(s.members()...) }

// awaitTables fails the test unless all tables are ready and complete in time.
func (s site) awaitTables(limit time.Duration) {
	s.t.Helper()
	within(s.t, limit, s.checkTables)
}

// Whatever happens, a table shows no entry that was never set. After the faults, it has exactly the
// entries of the processes that are running.
func TestTablesHaveTheEntriesOfTheRunningProcessesAfterAShake(t *testing.T) {
	t.Parallel()
	for seed := range long.Pick[uint64](2, 10) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			atSite(t, 4, func(t *testing.T, s site) {
				ctx, stop := context.WithCancel(t.Context())
				written := make(chan int, 1)
				go func() { written <- s.writeAndRead(ctx) }()
				s.Shake(seed, 2*time.Minute)
				stop()
				assert.Equal(t, "entries were set", <-written > 0, true)

				s.AwaitAgreement()
				s.awaitTables(s.Patience)
			})
		})
	}
}

// writeAndRead lets the running members change their entries in turn, and checks what each lists.
// It returns the number of entries that were set before ctx ended.
func (s site) writeAndRead(ctx context.Context) int {
	wasSet := make(map[string]place) // No value is used twice.
	for i := 0; ctx.Err() == nil; i++ {
		running := s.members()
		m, key, value := running[i%len(running)], user(i%23), fmt.Sprint(i)
		m.delete(user(i % 7))
		switch err := m.Set(key, []byte(value)); {
		case err == nil:
			m.own[key] = value
			wasSet[value] = place{m.addr, key}
		case !errors.Is(err, selkie.ErrLeft) && !errors.Is(err, selkie.ErrClosed):
			s.t.Errorf("%v cannot set an entry: %v", m.addr, err)
		}
		for at, value := range m.listing() {
			if wasSet[value] != at {
				s.t.Errorf("%v lists %v as %q, which was never set", m.addr, at, value)
			}
		}
		time.Sleep(200 * time.Millisecond)
	}
	return len(wasSet)
}
