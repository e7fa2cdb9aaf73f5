package main

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestInitSaysWhetherItHasStartedACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const addr, silent = "10.0.0.1:1", "10.0.0.2:1"
		network := nodetest.NewSimulatedLAN()
		network.Host(netip.MustParseAddrPort(silent)).PowerOff()
		node := nodetest.Start(t, network, addr, nodetest.Seeds(addr, silent), asAgent)
		s := &subject{t: t, node: node, api: server.New(node, server.Config{})}

		code, said := s.run("init", "--timeout", "1s")
		if code == exit.Done || !strings.Contains(said, "no cluster was started: not ready: no seed has answered yet") {
			t.Errorf("before the seeds have had their time, the exit code is %d: %s", code, said)
		}
		s.wantSaid("", "init", "started a new cluster", true)
		assert.Must(t, node.Ready())
		s.wantSaid("", "init", "no effect", true)
	})
}
