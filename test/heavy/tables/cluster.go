//go:build linux

package main

import (
	"fmt"
	"log"

	"github.com/selkie-go/selkie/internal/dev/counters"
)

// A cluster has a client and some hosts.
type cluster struct {
	client  *counters.Process
	hosts   []*counters.Process
	started int
}

func startCluster() *cluster {
	c := new(cluster)
	c.client = c.start(true)
	for range 3 {
		c.join()
	}
	return c
}

func (c *cluster) start(isClient bool) *counters.Process {
	c.started++
	cfg := counters.Config{Bind: fmt.Sprint("127.71.0.", c.started), Seeds: []string{"127.71.0.1"}, IsClient: isClient}
	if *profile != "" {
		cfg.Profile = fmt.Sprint(*profile, c.started)
	}
	return must(counters.Start(cfg, func(f func()) { f() }))
}

func (c *cluster) join() {
	c.hosts = append(c.hosts, c.start(false))
	check(counters.AwaitRest(c.hosts...))
}

// leave and kill end the oldest host, which coordinates the table.
func (c *cluster) leave() {
	check(c.hosts[0].Leave())
	c.hosts = c.hosts[1:]
	check(counters.AwaitRest(c.hosts...))
}

func (c *cluster) kill() {
	c.hosts[0].Kill()
	c.hosts = c.hosts[1:]
	check(counters.AwaitRest(c.hosts...))
}

func (c *cluster) fill(keys int) {
	c.client.Begin(counters.Load{Callers: 256, Keys: keys, Prefix: "user:", IsOnce: true})
	answered(c.client.End())
}

func answered(r counters.Result) int {
	if r.Failed > 0 {
		log.Panicf("%d calls have failed, the first with: %s", r.Failed, r.FirstError)
	}
	return r.Answered
}

// pids returns those of the hosts.
func (c *cluster) pids() (all []int) {
	for _, p := range c.hosts {
		all = append(all, p.PID())
	}
	return all
}

func (c *cluster) stop() {
	for _, p := range append(c.hosts, c.client) {
		if *profile != "" {
			_ = p.Leave() // The last host reports the keys that it takes along.
		}
		p.Kill()
	}
}
