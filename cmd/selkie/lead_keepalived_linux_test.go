package main

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const keepalivedAddress = "10.77.0.101"

// keepalivedConfig has the same check as the recipe, with the agent's default timing. Like a lease,
// the address does not return to a machine that has recovered.
const keepalivedConfig = `global_defs {
	script_user root
}
vrrp_script redis {
	script "%s -e ping"
	interval 2
	timeout 2
	fall 2
	rise 2
}
vrrp_instance redis {
	state BACKUP
	nopreempt
	interface eth0
	virtual_router_id 1
	virtual_ipaddress {
		` + keepalivedAddress + `/32
	}
	track_script {
		redis
	}
}
`

// BenchmarkFailoverBesideKeepalived lets selkie and keepalived move one address each between the
// same two servers, so both see the same faults. Each iteration is a hang. At the end, all checks
// fail for a minute while the servers work.
func BenchmarkFailoverBesideKeepalived(b *testing.B) {
	programPath(b, "keepalived")
	recipe := readFailoverRecipe(b, addressRecipe)
	recipe.settings = strings.Replace(recipe.settings, "failover=10s", "failover=2s", 1)
	c := startRedisCluster(b, recipe)
	c.write("keepalived.conf", fmt.Sprintf(keepalivedConfig, programPath(b, "redis-cli")))
	callers := map[string]redisClient{
		"selkie":     {c.network.Ports[0], floatingAddress},
		"keepalived": {c.network.Ports[1], keepalivedAddress},
	}
	active, passive := victimAgent, calmAgent
	servers := make(map[int]redisServer)
	servers[active] = c.startRedis(active)
	servers[passive] = c.startRedis(passive)
	holder := c.startJob(active)
	c.startKeepalived(active).await("Entering MASTER STATE")
	c.startKeepalived(passive).await("Entering BACKUP STATE")
	callers["selkie"].await(b)
	standby := c.startStandby(passive)

	const recovery = 8 * time.Second
	hangs := make(agenttest.Samples)
	for b.Loop() {
		<-time.After(randomPhase())
		c.signal(servers[active], syscall.SIGSTOP)
		for name, seen := range observeAll(callers, servers[active], 15*time.Second) {
			assert.Equal(b, "the moves of "+name, seen.moves, 1)
			hangs.Add(name+"-hang-s", seen.firstMove.Seconds())
		}
		wantFailover(b, holder)
		c.signal(servers[active], syscall.SIGCONT)
		active, passive = passive, active
		holder = standby
		standby = c.startStandby(passive)
		<-time.After(recovery)
	}
	b.Logf("the hangs: %v", hangs)
	hangs.Report(b)

	for machine := range servers {
		c.shell(machine, "redis-cli -e acl setuser default -ping; sleep 60; redis-cli -e acl setuser default +ping")
	}
	for name, seen := range observeAll(callers, servers[active], time.Minute+2*recovery) {
		b.ReportMetric(seen.outage.Seconds(), name+"-bad-checks-outage-s")
		b.ReportMetric(float64(seen.moves), name+"-bad-checks-moves")
	}
	wantNoFailover(b, "a failure of all checks", holder, standby)
	standby.end(syscall.SIGTERM)
	holder.end(syscall.SIGTERM)
}

func (c *redisCluster) startKeepalived(machine int) *daemon {
	c.t.Helper()
	const command = `exec keepalived --vrrp --dont-fork --log-console --no-syslog \
		--use-file "$PWD/keepalived.conf" --pid "$PWD/%d.pid" --vrrp_pid "$PWD/%[1]d-vrrp.pid"`
	keepalived := c.shell(machine, fmt.Sprintf(command, machine))
	c.t.Cleanup(keepalived.Stop)
	return keepalived
}

// An observation is what a client has seen of a floating address.
type observation struct {
	moves     int
	firstMove time.Duration // Another server first answered after this time.
	outage    time.Duration // Calls failed for this long in total.
}

// observe calls an address for some time. At first, it should lead to the given server.
func (r redisClient) observe(server redisServer, span time.Duration) (seen observation) {
	for began := time.Now(); time.Since(began) < span; <-time.After(redisPause) {
		called := time.Now()
		answering, err := r.call()
		switch {
		case err != nil:
			seen.outage += time.Since(called) + redisPause
		case answering != server:
			server = answering
			seen.moves++
			if seen.moves == 1 {
				seen.firstMove = time.Since(began)
			}
		}
	}
	return seen
}

// observeAll lets several clients observe at the same time.
func observeAll(callers map[string]redisClient, server redisServer, span time.Duration) map[string]*observation {
	all := make(map[string]*observation)
	var running sync.WaitGroup
	for name, caller := range callers {
		seen := new(observation)
		all[name] = seen
		running.Go(func() {
			*seen = caller.observe(server, span)
		})
	}
	running.Wait()
	return all
}
