package main

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestHealthTellsADrainAndARemovalFromAnOutage(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		wantHealth := func(after time.Duration, want string) {
			t.Helper()
			<-time.After(after)
			info, _ := s.mustRun("", "info")
			if !strings.Contains(strings.Join(strings.Fields(info), " "), "health "+want) {
				t.Errorf("want the health %q in %s", want, info)
			}
		}
		wiki := selkie.Service{Name: "wiki", Addr: netip.AddrPortFrom(netip.Addr{}, 80)}
		assert.Must(t, other.Offer(wiki))
		assert.Must(t, other.Drain("kernel update"))
		wantHealth(time.Second, "warning: wiki is drained everywhere")
		wiki.Failure = "refused"
		assert.Must(t, s.node.Offer(wiki))
		wantHealth(time.Second, "outage")
		assert.Must(t, s.node.Withdraw("wiki"))
		assert.Must(t, other.Resume())

		name := other.Self().Addr().String()
		code, _, said := s.runWith("", "remove", name)
		assert.Equal(t, "the exit code for a living member: "+said, code, exit.Failed)
		<-time.After(time.Second)
		assert.Must(t, other.Close())
		wantHealth(time.Minute, "outage")
		s.mustRun("", "remove "+name)
		wantHealth(time.Minute, "good")
	})
}
