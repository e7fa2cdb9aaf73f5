package outages

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/simnet"
)

// leaveForRestart stops a member as an agent does that gets SIGUSR2.
func (r *room) leaveForRestart(i int) {
	n := r.nodes[i]
	assert.Must(r.t, n.SetTag(servicetag.Restarting, time.Now().Format(time.RFC3339)))
	time.Sleep(time.Second)
	assert.Must(r.t, n.Leave(r.t.Context()))
	assert.Must(r.t, n.Close())
	time.Sleep(time.Second)
}

// The server leaves while the caller is away, so only its last tags say that it restarts (rule A5).
// They need a stream, and so may arrive some round trips after the news of its departure.
func TestRestartedCallerKeepsAServerThatRestartsToo(t *testing.T) {
	t.Parallel()
	const caller, server = 3, 4
	inRoom(t, 5, func(r *room) {
		r.network.Change(func(c *simnet.Conditions) { c.Latency = 20 * time.Millisecond })
		r.bootAll()
		for range 15 { // The tags are late in about a third of the rounds.
			assert.Must(r.t, r.nodes[server].SetTag("large", strings.Repeat("x", 5000)))
			time.Sleep(10 * time.Second)
			r.leaveForRestart(caller)
			r.leaveForRestart(server)

			r.awaitReady(r.boot(caller))
			assert.Equal(r.t, "its servers", r.resolve(caller, ownService(server)), []int{server})
			r.awaitReady(r.boot(server))
		}
	})
}

// visit starts a member that soon changes its tags, and leaves before anybody can fetch them.
func (r *room) visit(i int) {
	n := nodetest.Start(r.t, r.network, addrOf(i).String(), nodetest.Seeds(r.seeds...))
	time.Sleep(time.Second)
	assert.Must(r.t, n.SetTag("large", strings.Repeat("x", 5000)))
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Millisecond)
	defer cancel()
	_ = n.Leave(ctx) // The news is sent, but there is no time for its confirmation.
	assert.Must(r.t, n.Close())
}

func TestLaterDeparturesDoNotDelayARestartedCaller(t *testing.T) {
	t.Parallel()
	const caller, visitors = 3, 60
	inRoom(t, 4, func(r *room) {
		r.network.Change(func(c *simnet.Conditions) { c.Latency = 5 * time.Millisecond })
		r.bootAll()
		var churn sync.WaitGroup
		for i := range visitors {
			churn.Go(func() {
				time.Sleep(time.Duration(i) * 500 * time.Millisecond)
				r.visit(r.size + i)
			})
		}
		r.leaveForRestart(caller)

		untilReady := r.awaitReady(r.boot(caller))
		assert.AtMost(r.t, "the time until it is ready", untilReady, 10*time.Second)
		churn.Wait()
	})
}
