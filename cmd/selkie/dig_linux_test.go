package main

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/nameserver"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestDigGetsFiveHundredEndpointsOverTCP(t *testing.T) {
	t.Parallel()
	skipUnlessReal(t)
	network := netns.New(t, 1).Ports[0]
	services := make([]selkie.Service, 500)
	for i, ip := 0, netip.MustParseAddr("10.1.0.0"); i < len(services); i, ip = i+1, ip.Next() {
		services[i] = selkie.Service{Name: "web", Addr: netip.AddrPortFrom(ip, 80)}
	}
	node := nodetest.Start(t, mem.NewNetwork(), "10.1.0.1:7946", func(c *selkie.Config) { c.Services = services })
	var server *nameserver.Server
	var err error
	network.Do(func() {
		server, err = nameserver.Listen(netip.MustParseAddrPort("127.0.0.1:8653"), "selkie.internal", nameserver.Of(node), assert.NewLogger())
	})
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, server.Close()) })
	for _, question := range []string{"A web.selkie.internal", "SRV _web._tcp.selkie.internal"} {
		args := append([]string{"-r", "-p", "8653", "@127.0.0.1"}, strings.Fields(question)...)
		got := network.Run(t, "", programPath(t, "dig"), args...)
		if !strings.Contains(got, "Truncated, retrying in TCP mode") || !strings.Contains(got, "ANSWER: 500,") {
			t.Errorf("%s: %.500s", question, got)
		}
	}
}
