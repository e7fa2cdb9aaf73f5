package main

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These benchmarks measure how soon DNS drops an endpoint that has failed. Each iteration is one sample.

// A samples value has the measurements of a benchmark, by unit.
type samples map[string][]float64

func (s samples) add(unit string, value float64) { s[unit] = append(s[unit], value) }

func (s samples) report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for unit, values := range s {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], "median-"+unit)
		b.ReportMetric(values[len(values)-1], "max-"+unit)
	}
}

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
	measured := make(samples)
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
		measured.add("removed-s", removed)
		measured.add("down-s", down)
		measured.add("ratio", removed/down)
		s.stop(backends)
	}
	measured.report(b)
}

// If SELKIE_BASELINE names the binary of another release, that is measured in turn.
func BenchmarkRemovalOfThreeMachinesWithoutPower(b *testing.B) {
	measured := make(samples)
	for b.Loop() {
		measured.add("s", timePowerLoss(newIdleSite(b, 4)).Seconds())
		if baseline := os.Getenv("SELKIE_BASELINE"); baseline != "" {
			s := newIdleSite(b, 4)
			for _, m := range append(s.machines, s.balancer) {
				assert.Must(b, os.Remove(m.outside("/usr/bin/selkie")))
				m.install(baseline, "/usr/bin/selkie")
			}
			measured.add("baseline-s", timePowerLoss(s).Seconds())
		}
	}
	measured.report(b)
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
	measured := make(samples)
	s, hosts := newInstanceSite(b, 199)
	for b.Loop() {
		began := time.Now()
		assert.Must(b, hosts[0].agent.Register(b.Context(), selkie.Service{Name: "web", Addr: netip.AddrPortFrom(hosts[0].ip, 8081)}, ttl))
		s.awaitEndpoints(200)
		s.awaitEndpoints(199)
		measured.add("after-ttl-s", (time.Since(began) - ttl).Seconds())
	}
	measured.report(b)
}
