package selkietest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

func TestSyncedWritesOutlastEveryKindOfFault(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *nodes) {
				ctx, stop := context.WithCancel(t.Context())
				synced := make(chan []string)
				go func() { synced <- writeUntilDone(ctx, c) }()
				c.Shake(seed, 3*time.Minute)
				c.Shake(seed, time.Minute, selkietest.Wipes)
				stop()
				keys := <-synced
				c.AwaitAgreement()
				assert.Equal(t, "some writes were confirmed", len(keys) > 20, true)
				for _, key := range keys {
					c.Await(key+" is everywhere", func() bool { return isEverywhere(c, key) })
				}
			})
		})
	}
}

// writeUntilDone writes through the running members in turn, and returns the confirmed keys.
func writeUntilDone(ctx context.Context, c *nodes) (keys []string) {
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(time.Second)
		running := c.Running()
		node, key := running[i%len(running)].Node(), fmt.Sprint("key", i)
		limited, cancel := context.WithTimeout(ctx, time.Second)
		if errors.Join(node.Map("m").Set(key, []byte("v")), node.Sync(limited)) == nil {
			keys = append(keys, key)
		}
		cancel()
	}
	return keys
}

func isEverywhere(c *nodes, key string) bool {
	for _, m := range c.Members() {
		if _, exists := m.Node().Map("m").Get(key); !exists {
			return false
		}
	}
	return true
}

const failureVariable = "SELKIETEST_FAILURE"

// failures are tests that must fail. TestFailureExplainsItself runs them in other processes.
var failures = map[string]func(t *testing.T){
	"shake": func(t *testing.T) {
		selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *nodes) {
			c.Shake(7, 2*time.Minute)
			t.Error("an invariant is broken")
		})
	},
	"wait": func(t *testing.T) {
		selkietest.Run(t, 3, selkie.Start, func(_ *testing.T, c *nodes) {
			c.Members()[2].CutPower()
			c.Await("pigs fly", func() bool { return false })
		})
	},
	"start": func(t *testing.T) {
		start := func(context.Context, selkie.Config) (int, error) { return 0, errors.New("no licence") }
		selkietest.Run(t, 2, start, func(*testing.T, *selkietest.Cluster[int]) {})
	},
	"context": func(t *testing.T) {
		start := func(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
			node, err := selkie.Start(context.Background(), cfg) //nolint:contextcheck // This is the mistake.
			context.AfterFunc(ctx, func() { node.Close() })
			return node, err
		}
		selkietest.Run(t, 1, start, func(*testing.T, *nodes) {})
	},
	"outer": func(t *testing.T) {
		start := func(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
			time.AfterFunc(time.Minute, func() { t.Error("a fake has seen too much") })
			return selkie.Start(ctx, cfg)
		}
		selkietest.Run(t, 1, start, func(_ *testing.T, c *nodes) { c.Shake(3, time.Hour, selkietest.Freezes) })
	},
	"twice": func(t *testing.T) {
		selkietest.Run(t, 2, selkie.Start, func(_ *testing.T, c *nodes) {
			c.Members()[0].Kill()
			c.Members()[0].Kill()
		})
	},
}

// outputOf returns what one of the failures prints.
func outputOf(t *testing.T, failure string) string {
	t.Helper()
	self, err := os.Executable()
	assert.Must(t, err)
	child := exec.CommandContext(t.Context(), self, "-test.run=^TestFailureExplainsItself$")
	child.Env = append(os.Environ(), failureVariable+"="+failure)
	output, err := child.CombinedOutput()
	if err == nil || strings.Contains(string(output), "panic") {
		t.Fatalf("%s has not failed in order: %v\n%s", failure, err, output)
	}
	return string(output)
}

func TestFailureExplainsItself(t *testing.T) {
	if failure := os.Getenv(failureVariable); failure != "" {
		failures[failure](t)
		return
	}
	for failure, texts := range map[string][]string{
		"shake":   {"an invariant is broken", "the seed 7 repeats the faults"},
		"wait":    {"waited 5m0s in vain until pigs fly", "0.000  m3 loses power", "m1, m2 see m3 down", "300.000  the test ends"},
		"start":   {"m1 does not start: no licence"},
		"context": {"it has not passed its context to selkie.Start"},
		"outer":   {"a fake has seen too much", "the seed 3", "0.000  m1 freezes"},
		"twice":   {"cannot kill m1, which is not running"},
	} {
		output := outputOf(t, failure)
		for _, text := range texts {
			if !strings.Contains(output, text) {
				t.Errorf("%s lacks %q:\n%s", failure, text, output)
			}
		}
	}
}

func TestSeedRepeatsItsFaults(t *testing.T) {
	fault := regexp.MustCompile(`(?m)\d\.\d{3}  (\S.*)$`)
	lastFaults := func() (faults []string) {
		for _, match := range fault.FindAllStringSubmatch(outputOf(t, "shake"), -1) {
			if !strings.Contains(match[1], "not stopped cleanly") {
				faults = append(faults, match[1])
			}
		}
		return faults[len(faults)-8:] // The timeline drops as many early lines as the sightings need.
	}
	assert.Equal(t, "the faults of a second run", lastFaults(), lastFaults())
}
