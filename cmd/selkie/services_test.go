package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestAgentOutsideOfItsClusterDoesNotSayThatThereAreNoServices(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1", nodetest.Seeds("10.0.0.2:1"))
	assert.Must(t, node.Offer(nodetest.Web))
	awaitFruitlessSearch(t, node)
	run := commandsFor(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}))
	for _, line := range []string{"services", "services --all", "services db -o json"} {
		if code, out, said := run(strings.Fields(line)...); code != exit.Failed || out != "" || !strings.Contains(said, "no seed has answered: 10.0.0.2:1") {
			t.Errorf("%s: exit code %d, output %q: %s", line, code, out, said)
		}
	}
	for _, line := range []string{"services web", "drain deploy", "resume --wait 1m"} {
		if code, _, said := run(strings.Fields(line)...); code != exit.Done {
			t.Errorf("%s: exit code %d: %s", line, code, said)
		}
	}
}
