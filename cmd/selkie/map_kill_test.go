package main

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These tests kill real agents while programs write, and then look for every answered write.

// answeredWrites notes what an agent has confirmed.
type answeredWrites struct {
	mu sync.Mutex
	// exists says for each key whether it must exist or be absent. It lacks a key whose last write
	// has no answer.
	exists map[string]bool
}

// write sends some entries, singly or as a batch, and reports whether the agent has answered.
func (a *answeredWrites) write(ctx context.Context, agent *process, entries ...client.Entry) bool {
	var err error
	if len(entries) == 1 {
		err = agent.client.Write(ctx, "m", entries[0])
	} else {
		_, err = agent.client.WriteBatch(ctx, "m", entries, 0)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range entries {
		if err == nil {
			a.exists[e.Key] = !e.Deleted
		} else {
			delete(a.exists, e.Key)
		}
	}
	return err == nil
}

func (a *answeredWrites) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.exists)
}

// killUnderWrites kills an agent while several programs set and delete keys.
func killUnderWrites(t *testing.T, agent *process) *answeredWrites {
	answered := &answeredWrites{exists: map[string]bool{}}
	var writers sync.WaitGroup
	for writer := range 8 {
		writers.Go(func() {
			for round, isRunning := 0, true; isRunning; round++ {
				entry := func(name string) client.Entry {
					return client.Entry{Key: fmt.Sprint(writer, name, round), Value: []byte("v")}
				}
				deletion := client.Entry{Key: entry("b").Key, Deleted: true}
				isRunning = answered.write(t.Context(), agent, entry("a")) &&
					answered.write(t.Context(), agent, entry("b"), entry("c")) &&
					answered.write(t.Context(), agent, deletion)
			}
		})
	}
	agent.Await(clitest.WaitLimit, func() error {
		if count := answered.count(); count < 500 {
			return fmt.Errorf("only %d keys are written", count)
		}
		return nil
	})
	agent.Kill()
	writers.Wait()
	return answered
}

// wantAt checks that an agent comes to have all answered writes.
func (a *answeredWrites) wantAt(t *testing.T, agent *process) {
	t.Helper()
	agenttest.Eventually(t, time.Minute, func() error {
		entries, err := agent.client.Entries(t.Context(), "m")
		if err != nil {
			return err
		}
		listed := map[string]bool{}
		for _, e := range entries {
			listed[e.Key] = true
		}
		for key, exists := range a.exists {
			if listed[key] != exists {
				return fmt.Errorf("the answered write of the key %s is lost", key)
			}
		}
		return nil
	})
}

func TestAnsweredWritesSurviveTheKillOfALoneAgent(t *testing.T) {
	dir := t.TempDir()
	agent := spawn(t, "first", new(exec.Cmd), "--data-dir", dir)
	agent.AwaitAddr()
	answered := killUnderWrites(t, agent)

	again := spawn(t, "second", new(exec.Cmd), "--data-dir", dir)
	again.AwaitAddr()
	answered.wantAt(t, again)
}

func TestAnsweredWritesSurviveTheKillOfAnAgentWithoutADisk(t *testing.T) {
	first := run(t, "first", "--data-dir=")
	second := run(t, "second", "--data-dir=", "--join", first.addr)
	writer := run(t, "writer", "--data-dir=", "--join", first.addr)
	assert.Must(t, writer.client.WriteSync(t.Context(), "other", client.Entry{Key: "k"}, time.Minute))

	answered := killUnderWrites(t, writer)
	answered.wantAt(t, first)
	answered.wantAt(t, second)
}
