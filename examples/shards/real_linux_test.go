package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestMain lets the test binary be the program, if that is its name.
func TestMain(m *testing.M) {
	if os.Args[0] == "shards" {
		main()
		return
	}
	m.Run()
}

const numMembers, numShards = 6, 256

// A cluster has processes of the program, each in a network namespace.
type cluster struct {
	t         *testing.T
	network   *netns.Network
	keyFile   string
	processes [numMembers]*agenttest.Process
	clients   [numMembers]*http.Client
	written   [numShards]string // the latest value of each shard
}

func newCluster(t *testing.T, size int) *cluster {
	t.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: set SELKIE_REAL=1")
	}
	t.Parallel()
	c := &cluster{t: t, network: netns.New(t, numMembers), keyFile: filepath.Join(t.TempDir(), "key")}
	assert.Must(t, os.WriteFile(c.keyFile, []byte(selkie.NewKey().Reveal()), 0o600))
	for i := range size {
		c.start(i)
	}
	c.write("first", func(int) int { return 0 })
	return c
}

func (c *cluster) start(member int) {
	args := []string{"shards", netns.Host(member).String(), "127.0.0.1:8000"}
	for i := range 2 {
		args = append(args, netns.Host(i).String())
	}
	namespace := c.network.Ports[member]
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: args, SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}}
	cmd.Env = append(os.Environ(), "SELKIE_KEY_FILE="+c.keyFile)
	c.processes[member] = agenttest.StartIn(c.t, fmt.Sprint("member ", member), cmd, namespace.Do)
	c.clients[member] = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, to string) (conn net.Conn, err error) {
		namespace.Do(func() { conn, err = new(net.Dialer).DialContext(ctx, network, to) })
		return conn, err
	}}}
	c.t.Cleanup(c.clients[member].CloseIdleConnections)
	c.processes[member].Await(time.Minute, func() error {
		_, err := c.call(member, http.MethodPut, "/probe/key", "")
		return err
	})
}

func (c *cluster) call(member int, method, path, body string) (string, error) {
	request, err := http.NewRequestWithContext(c.t.Context(), method, "http://127.0.0.1:8000"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := c.clients[member].Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s %s", method, path, response.Status, text)
	}
	return string(text), err
}

// write writes a value into each shard through some member.
func (c *cluster) write(text string, through func(shard int) int) {
	for shard := range numShards {
		agenttest.Eventually(c.t, time.Minute, func() error {
			_, err := c.call(through(shard), http.MethodPut, fmt.Sprintf("/%d/key", shard), text)
			return err
		})
		c.written[shard] = text
	}
}

// wantAll checks that every shard has its latest value, as read through a member, within a time.
func (c *cluster) wantAll(member int, when string, limit time.Duration) {
	c.t.Helper()
	began := time.Now()
	agenttest.Eventually(c.t, limit, func() error {
		for shard, want := range c.written {
			got, err := c.call(member, http.MethodGet, fmt.Sprintf("/%d/key", shard), "")
			if err != nil || got != want {
				return fmt.Errorf("%s, shard %d has %q, want %q: %w", when, shard, got, want, err)
			}
		}
		return nil
	})
	c.t.Logf("%s, all %d shards were read back in %v", when, numShards, time.Since(began).Round(time.Millisecond))
}

func TestShardThatIsLargerThanARequestMovesInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stores []*store
		for _, node := range nodetest.Cluster(t, mem.NewNetwork(), 2) {
			stores = append(stores, newStore(node))
			go stores[len(stores)-1].serve(t.Context())
		}
		values := make(map[string]value)
		for i := range 1200 {
			values[fmt.Sprint(i)] = value{Data: make([]byte, 1<<10), Version: 1}
		}
		stores[0].putBack("large", values)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.Must(t, stores[0].leave(ctx))
		assert.Equal(t, "values at the other member", len(stores[1].shards["large"]), len(values))
		err := stores[1].leave(ctx)
		assert.Equal(t, "the last member reports its loss", err != nil && strings.Contains(err.Error(), "no member can take"), true)
	})
}

func TestNoShardIsLostInAJoinADrainOrARollingRestart(t *testing.T) {
	c := newCluster(t, numMembers-1)
	c.start(numMembers - 1)
	c.wantAll(0, "after a join", 10*time.Second)

	var writer sync.WaitGroup
	writer.Go(func() { c.write("second", func(int) int { return 0 }) })
	var stopping sync.WaitGroup
	for _, p := range c.processes[4:] {
		stopping.Go(p.Stop)
	}
	stopping.Wait()
	writer.Wait()
	c.wantAll(0, "after two drains at once", 10*time.Second)

	for member := range 4 {
		c.processes[member].Stop()
		c.start(member)
	}
	c.wantAll(0, "after a rolling restart", 10*time.Second)
}

// awaitLines waits until each member has logged an event for each member on the other side.
func (c *cluster) awaitLines(event string, since [numMembers]int) {
	for member, p := range c.processes {
		p.Await(2*time.Minute, func() error {
			for other := range numMembers {
				line := fmt.Sprintf(" %s member=%v:", event, netns.Host(other))
				if other/3 != member/3 && !strings.Contains(p.Output()[since[member]:], line) {
					return fmt.Errorf("member %d has not logged%s", member, line)
				}
			}
			return nil
		})
	}
}

func TestNoShardStaysStaleAfterAPartition(t *testing.T) {
	c := newCluster(t, numMembers)
	var since [numMembers]int
	c.awaitLines("up", since)
	left, right := netns.Hosts(0, 3), netns.Hosts(3, numMembers)
	c.network.Lose(t, "ip saddr "+left+" ip daddr "+right+" drop", "ip saddr "+right+" ip daddr "+left+" drop")
	c.awaitLines("down", since)
	c.write("lost", func(shard int) int { return (shard + 3) % numMembers })
	c.write("later", func(shard int) int { return shard % numMembers })
	for member, p := range c.processes {
		since[member] = len(p.Output())
	}
	c.network.Lose(t)
	c.awaitLines("up", since)
	c.wantAll(0, "once the members agreed", 10*time.Second)
	_, err := c.call(numMembers-1, http.MethodGet, "/0/key", "")
	assert.Must(t, err)
}
