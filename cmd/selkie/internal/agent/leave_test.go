package agent

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestAFailedLeaveGivesItsReasonsInOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seed, addr = "10.0.0.1:1", "10.0.0.2:1"
		network := nodetest.NewSimulatedLAN()
		dir := t.TempDir()
		withDir := func(c *selkie.Config) { c.DataDir = dir }
		stranger := nodetest.Start(t, network, seed, func(c *selkie.Config) { c.DataDir = t.TempDir() })
		trial := nodetest.Start(t, network, addr, withDir)
		assert.Must(t, stranger.Map("m").Set("k", []byte("real")))
		assert.Must(t, trial.Map("m").Set("k", []byte("trial")))
		time.Sleep(time.Minute)
		assert.Must(t, trial.Close())

		var r leaseRig
		r.agent = plannedAgent(t, r.Logger(), "--data-dir=")
		r.startWith(t, nodetest.Start(t, network, addr, withDir, nodetest.Seeds(seed)))
		r.Connect(t, r.node, r.server, r.services)
		time.Sleep(time.Minute)
		assert.Must(t, r.node.Map("m").Set("unsent", nil))
		err := r.API.Call(t.Context(), http.MethodPost, "/api/v1/leave", struct{}{}, nil)
		if err == nil || !strings.Contains(err.Error(), "stays away from") {
			t.Fatalf("the leave has returned %v", err)
		}
		assert.Equal(t, "the error has a line break", strings.Contains(err.Error(), "\n"), false)
		assert.Equal(t, "the error has an escaped one", strings.Contains(err.Error(), `\n`), false)
	})
}
