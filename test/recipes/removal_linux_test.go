package recipes

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These benchmarks measure how soon DNS drops an endpoint that has failed. Each iteration is one
// sample.

// settle lets a new cluster calm down, and returns at a random point of its probe period.
func settle() { <-time.After(5*time.Second + rand.N(time.Second)) }

// stop ends the agents, which would otherwise run beside the following samples.
func (s *site) stop(backends []backend) {
	s.dnsAgent.Kill()
	for _, b := range backends {
		b.agent.Kill()
	}
}

func BenchmarkRemovalOfAFrozenMember(b *testing.B) {
	measured := make(agenttest.Samples)
	for b.Loop() {
		s := newSite(b, 4)
		backends, agent := s.startBackends(s.machines), s.balancer.api()
		settle()
		began := time.Now()
		backends[0].agent.Signal(syscall.SIGSTOP)
		s.awaitEndpoints(3)
		removed := time.Since(began).Seconds()
		eventually(b, func() error {
			members, err := agent.Members(b.Context())
			if !slices.ContainsFunc(members, func(m selkie.Member) bool { return m.State == selkie.Down }) {
				return errors.Join(errors.New("no member is down"), err)
			}
			return nil
		})
		down := time.Since(began).Seconds()
		measured.Add("removed-s", removed)
		measured.Add("down-s", down)
		measured.Add("ratio", removed/down)
		s.stop(backends)
	}
	measured.Report(b)
}

func BenchmarkRemovalOfThreeMachinesWithoutPower(b *testing.B) {
	measured := make(agenttest.Samples)
	for b.Loop() {
		measured.Add("s", timePowerLoss(newIdleSite(b, 4)).Seconds())
	}
	measured.Report(b)
}

func timePowerLoss(s *site) time.Duration {
	s.dnsAgent = s.startDNSAgent(s.balancer)
	defer s.stop(s.startBackends(s.machines))
	settle()
	began := time.Now()
	for _, m := range s.machines[1:] {
		m.network.Run(s.t, "", "ip", "link", "set", "eth0", "down")
	}
	s.awaitEndpoints(1)
	return time.Since(began)
}

func BenchmarkRemovalOfAnInstanceThatIsNotRenewed(b *testing.B) {
	const ttl = 2 * time.Second
	measured := make(agenttest.Samples)
	s, hosts := newInstanceSite(b, 199)
	for b.Loop() {
		began := time.Now()
		assert.Must(b, hosts[0].agent.Register(b.Context(), selkie.Service{Name: "web", Addr: netip.AddrPortFrom(hosts[0].ip, 8081)}, ttl))
		s.awaitEndpoints(200)
		s.awaitEndpoints(199)
		measured.Add("after-ttl-s", (time.Since(began) - ttl).Seconds())
	}
	measured.Report(b)
}
