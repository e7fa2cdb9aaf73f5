package outages

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/simnet"
	"github.com/selkie-go/selkie/internal/servicetag"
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
