package tables

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/counters"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

func TestMain(m *testing.M) {
	counters.Main()
	m.Run()
}

func TestRealProcessesLoseAndDoubleNothing(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: set SELKIE_REAL=1")
	}
	const size, idleKeys, busyKeys = 3, 20_000, 200
	network := netns.New(t, size+1)
	start := func(i int) *counters.Process {
		cfg := counters.Config{Bind: netns.Host(i).String(), Seeds: []string{netns.Host(size).String()}, IsClient: i == size}
		p, err := counters.Start(cfg, network.Ports[i].Do)
		assert.Must(t, err)
		t.Cleanup(p.Kill)
		return p
	}
	client := start(size)
	hosts := []*counters.Process{start(0), start(1), start(2)}
	assert.Must(t, counters.AwaitRest(hosts...))
	client.Begin(counters.Load{Callers: 64, Keys: idleKeys, Prefix: "idle", IsOnce: true})
	assert.Equal(t, "the first keys", client.End(), counters.Result{Answered: idleKeys})

	// during makes a change under load, and checks the counters afterwards.
	during := func(name string, change func(), callers ...*counters.Process) {
		for i, p := range callers {
			p.Begin(counters.Load{Callers: 16, Keys: busyKeys, Prefix: fmt.Sprint(name, i), Pause: 2 * time.Millisecond, IsAudited: true})
		}
		time.Sleep(200 * time.Millisecond)
		change()
		assert.Must(t, counters.AwaitRest(hosts...))
		for _, p := range callers {
			r := p.End()
			t.Logf("%s: %+v", name, r)
			if r.Answered == 0 || r.Lost > 0 || r.Doubled > 0 || (p == client && r.Failed > 0) {
				t.Errorf("%s has gone wrong", name)
			}
		}
	}
	during("a rolling restart", func() {
		for i := range hosts {
			assert.Must(t, hosts[i].Leave())
			hosts[i] = start(i)
		}
	}, client)
	during("kills", func() {
		for i := range hosts {
			hosts[i].Kill()
			hosts[i] = start(i)
			assert.Must(t, counters.AwaitRest(hosts...))
		}
	}, client)
	during("a partition", func() {
		network.Lose(t, fmt.Sprintf("ip saddr %v drop", netns.Host(0)), fmt.Sprintf("ip daddr %v drop", netns.Host(0)))
		assert.Must(t, counters.AwaitRest(hosts[1:]...))
		network.Lose(t)
	}, client, hosts[0])
	if keys := client.Count(); keys < idleKeys+2*busyKeys {
		t.Errorf("only %d keys are left", keys)
	}
}
