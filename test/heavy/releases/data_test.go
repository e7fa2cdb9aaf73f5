package releases

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

var kills = flag.Int("kills", 2, "how often TestKillOfAllAgents kills them; above 10 it also limits the age of lost writes")

// An accepted is a write that an agent has answered.
type accepted struct {
	key      string
	at       time.Time
	isSynced bool
}

// writeUntilKilled writes 200 times a second, and waits for one write in a hundred.
func writeUntilKilled(a *Agent, name string) (writes []accepted) {
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		w := accepted{key: fmt.Sprint(a.Name, " ", len(writes)), isSynced: rand.IntN(100) == 0}
		if a.Post("/api/v1/maps/"+name, Object{"key": w.key, "value": []byte(w.key), "sync": w.isSynced}, nil) != nil {
			return writes
		}
		w.at = time.Now()
		writes = append(writes, w)
	}
}

// The age of a lost write depends on the machine, so it counts only in a long run, which is a
// measurement.
func TestKillOfAllAgents(t *testing.T) {
	t.Parallel()
	c := startCluster(t, Current, Current, Current)
	all, lost, oldest := 0, 0, time.Duration(0)
	for round := range *kills {
		name, writes := fmt.Sprint("round-", round), make([][]accepted, len(c.Agents))
		var writing sync.WaitGroup
		for i, a := range c.Agents {
			writing.Go(func() { writes[i] = writeUntilKilled(a, name) })
		}
		killed := <-time.After(time.Second + rand.N(time.Second))
		for _, a := range c.Agents {
			a.process.Signal(os.Kill)
		}
		writing.Wait()
		for _, a := range c.Agents {
			a.process.Wait()
			a.events.reading.Wait()
			a.Start(Current)
		}
		c.AwaitAlive()
		for i, a := range c.Agents {
			entries, err := a.Map(name)
			assert.Must(t, err)
			isLost := false
			for _, w := range writes[i] {
				if all++; entries[w.key] != w.key {
					isLost, lost, oldest = true, lost+1, max(oldest, killed.Sub(w.at))
				}
				if isLost && w.isSynced {
					t.Fatalf("round %d: %q or an earlier write is lost after a sync", round, w.key)
				}
			}
		}
	}
	t.Logf("%d of %d writes were lost, the oldest from %v before the kill", lost, all, oldest)
	if all == lost || *kills > 10 && oldest > time.Second {
		t.Error("writes are not saved within a second")
	}
}

func TestOlderMemberIsHandedTheWritesOfOneThatLeaves(t *testing.T) {
	beginMixedTest(t)
	c := startCluster(t, Latest, Current)
	older, current := c.Agents[0], c.Agents[1]
	want := func(of *Agent, count int) {
		t.Helper()
		if entries, err := of.Map("m"); len(entries) != count {
			t.Fatalf("%s has %d of %d entries: %v", of.Name, len(entries), count, err)
		}
	}
	Current.Run(t, "map", "set", "--admin", current.Admin(), "--sync", "m", "large", strings.Repeat("x", 64<<10))
	want(older, 1)
	for i := range 100 {
		assert.Must(t, current.Post("/api/v1/maps/m", Object{"key": fmt.Sprint(i), "value": make([]byte, 30*i)}, nil))
	}
	current.Stop()
	want(older, 101)
	joiner := c.Add(Current, "--join", older.Addr)
	Eventually(t, func() error { return joiner.Get("/readyz", nil) })
	want(joiner, 101)
}
