package main

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestResumeDoesNotSucceedIfTheMemberLeavesMeanwhile(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1", nodetest.AtNewAddress)
	clitest.WantError(t, "offer", node.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:80"), Failure: "cold"}), "")
	h := admin.New(node, admin.Options{Public: true, AllowChanges: true})
	run := commandsFor(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/services" {
			clitest.WantError(t, "leave", node.Leave(r.Context()), "")
		}
		h.ServeHTTP(w, r)
	}))
	if code, _, said := run("resume", "--wait", "1ns"); code != exit.Nothing || !strings.Contains(said, "no longer a member") {
		t.Errorf("exit code %d: %s", code, said)
	}
	for _, name := range []string{"drain", "resume"} {
		if code, _, said := run(name); code != exit.Failed || !strings.Contains(said, "left the cluster") {
			t.Errorf("%s: exit code %d: %s", name, code, said)
		}
	}
}

func TestResumeWaitsForAHolderThatIsShuttingDown(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
	ending := nodetest.Web
	ending.Token = 7
	ending.Failure = servicetag.GivingWay
	clitest.WantError(t, "offer", node.Offer(ending), "")

	run := commandsFor(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}))
	code, _, said := run("resume", "--wait", "1ns")
	if code != exit.Nothing || !strings.Contains(said, "is shutting down") {
		t.Errorf("exit code %d: %s", code, said)
	}
}
