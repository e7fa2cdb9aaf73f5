package releases

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

const leasePath = "/api/v1/leases/job"

// Each voter is replaced while the other two are the majority, so every mix of the versions has to
// renew the lease.
func TestLeaseSurvivesAnUpgradeAndADowngrade(t *testing.T) {
	beginMixedTest(t)
	c := NewCluster(t)
	for range 3 {
		c.Add(Latest, "--voters=agent0,agent1,agent2", "--lease-ttl=30s") // the lease outlasts a slow restart
	}
	c.Join()
	holder, rival := c.Agents[0], c.Agents[1]
	token := acquire(t, holder, "first")
	for _, v := range []*Version{Current, Latest} {
		for _, a := range c.Agents {
			a.Stop()
			if a != holder {
				assert.Equal(t, "the token without "+a.Name, acquire(t, holder, "first"), token)
			}
			a.Start(v)
			c.AwaitAlive()
			awaitVoters(t, c, token)
			assert.Equal(t, "the token with "+a.Name+" of "+v.Name, acquire(t, holder, "first"), token)
			if v == Current {
				checkWatcher(t, a, token)
			}
			refusal := fmt.Sprint(rival.Post(leasePath, Object{"holder": "second"}, nil))
			if !strings.Contains(refusal, "another holder") {
				t.Fatalf("with %s of %s, the rival got the answer %s", a.Name, v.Name, refusal)
			}
		}
	}
	assert.Must(t, holder.call(http.MethodDelete, leasePath, Object{"holder": "first"}, nil))
	if next := acquire(t, rival, "second"); next <= token {
		t.Errorf("the next token is %d, want more than %d", next, token)
	}
	for _, a := range c.Agents {
		assert.Must(t, noProblem(a))
		checkEvents(t, a)
	}
}

// acquire waits until an agent has acquired or renewed the lease for a holder, and returns the
// token.
func acquire(t *testing.T, a *Agent, holder string) uint64 {
	t.Helper()
	var grant struct{ Token uint64 }
	assert.Must(t, a.Post(leasePath, Object{"holder": holder, "wait": true, "timeout_seconds": patience.Seconds()}, &grant))
	return grant.Token
}

// awaitVoters waits until each agent lists all agents as reachable voters, and the lease with a
// token.
func awaitVoters(t *testing.T, c *Cluster, token uint64) {
	t.Helper()
	want := fmt.Sprintf("{[{agent0 true} {agent1 true} {agent2 true}] [{%d}]}", token)
	for _, a := range c.Agents {
		Eventually(t, func() error {
			var status struct {
				Voters []struct {
					Name      string
					Reachable bool
				}
				Holders []struct{ Token uint64 }
			}
			err := a.Get("/api/v1/leader", &status)
			if err == nil && fmt.Sprint(status) != want {
				return fmt.Errorf("%s lists %v, want %s", a.Name, status, want)
			}
			return err
		})
	}
}

// checkWatcher checks that a current agent names the holder, whichever version leads.
func checkWatcher(t *testing.T, a *Agent, token uint64) {
	t.Helper()
	for _, path := range []string{leasePath, "/api/v1/leases"} {
		var answer struct{ Holders []struct{ Token uint64 } }
		assert.Must(t, a.Get(path, &answer))
		assert.Equal(t, path+" at "+a.Name, fmt.Sprint(answer), fmt.Sprintf("{[{%d}]}", token))
	}
}
