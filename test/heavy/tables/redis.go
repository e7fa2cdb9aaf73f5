//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/selkie-go/selkie/internal/dev/counters"
)

// A pair is a Redis primary and its replica, without persistence and without encryption.
type pair struct {
	client  *redis.Client
	servers []*exec.Cmd
	dir     string
	blob    []byte
}

func startPair() *pair {
	const primary, replica, port = "127.71.1.1", "127.71.1.2", "7171"
	logging.Disable()
	p := &pair{dir: must(os.MkdirTemp("", "tables")), blob: make([]byte, counters.BlobBytes)}
	for _, args := range [][]string{{"--bind", primary}, {"--bind", replica, "--replicaof", primary, port}} {
		cmd := exec.Command("redis-server", append(args, "--port", port, "--protected-mode", "no", "--dir", p.dir, "--save", "",
			"--repl-diskless-sync-delay", "0", "--repl-diskless-load", "swapdb")...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		check(cmd.Start())
		p.servers = append(p.servers, cmd)
	}
	p.client = redis.NewClient(&redis.Options{Addr: primary + ":" + port, PoolSize: 260, ReadTimeout: time.Minute})
	for began := time.Now(); p.increment(context.Background(), "start") != nil; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			log.Panic("Redis does not start")
		}
	}
	return p
}

func (p *pair) stop() {
	for _, cmd := range p.servers {
		check(cmd.Process.Kill())
		_ = cmd.Wait() // It reports the kill.
	}
	check(os.RemoveAll(p.dir))
}

func (p *pair) pids() []int { return []int{p.servers[0].Process.Pid, p.servers[1].Process.Pid} }

type redisCall func(ctx context.Context, key string) error

// copied sends some commands and a WAIT for the replica, in one round trip.
func (p *pair) copied(ctx context.Context, commands func(redis.Pipeliner)) error {
	pipe := p.client.Pipeline()
	commands(pipe)
	pipe.Do(ctx, "wait", 1, 0)
	_, err := pipe.Exec(ctx)
	return err
}

func (p *pair) increment(ctx context.Context, key string) error {
	return p.copied(ctx, func(pipe redis.Pipeliner) { pipe.Incr(ctx, key) })
}

func (p *pair) setBlob(ctx context.Context, key string) error {
	return p.copied(ctx, func(pipe redis.Pipeliner) { pipe.Set(ctx, "blob"+key, p.blob, 0) })
}

func (p *pair) getBlob(ctx context.Context, key string) error {
	if err := p.client.Get(ctx, "blob"+key).Err(); !errors.Is(err, redis.Nil) {
		return err
	}
	return nil
}

func keyOf(i int) string { return fmt.Sprintf("user:%07d", i) }

// load is like a load of package counters, and returns the number of its calls.
func (p *pair) load(call redisCall, callers, keys int) int {
	names := make([]string, keys)
	for i := range names {
		names[i] = keyOf(i)
	}
	var isOver atomic.Bool
	time.AfterFunc(*length, func() { isOver.Store(true) })
	var calls atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for !isOver.Load() {
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				check(call(ctx, names[rand.IntN(keys)]))
				cancel()
				calls.Add(1)
			}
		})
	}
	running.Wait()
	return int(calls.Load())
}

func (p *pair) fill(keys int) {
	const batch = 1000
	ctx := context.Background()
	for first := 0; first < keys; first += batch {
		check(p.copied(ctx, func(pipe redis.Pipeliner) {
			for i := first; i < min(first+batch, keys); i++ {
				pipe.Incr(ctx, keyOf(i))
			}
		}))
	}
}
