package liveness

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/problem"
)

// Diagnose reports late probes, unless a firewall explains why they need the help of other members.
func (m *Monitor) Diagnose(now time.Time, problems *problem.List) {
	text := m.WhyProbesAreLate()
	if text != "" && (problems.Has(now, problem.Datagrams) || problems.Has(now, problem.Unreachable)) {
		text = ""
	}
	problems.Set(now, problem.Latency, text)
}
