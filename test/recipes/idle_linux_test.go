package recipes

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// BenchmarkIdleBesideInterfaces compares two idle agents that run at the same time, one of them on
// a host with 200 further interfaces. It reports medians of five samples. Run it with -benchtime
// 1x.
func BenchmarkIdleBesideInterfaces(b *testing.B) {
	const pairs, samples, period = 100, 5, 10 * time.Second
	hosts := newMachines(b, "plain 10.0.0.5", "busy 10.0.0.6")
	var plan string
	for i := range pairs {
		plan += fmt.Sprintf("link add v%d up type veth peer name w%[1]d\nlink set w%[1]d up\n", i)
	}
	hosts[1].network.Run(b, plan, "ip", "-batch", "-")
	var agents []*daemon
	for _, m := range hosts {
		agents = append(agents, m.startAgent("selkie", "agent", "--bind", "10.0.0.0/24", "--insecure", "--admin", "unix:///admin.sock"))
	}
	<-time.After(5 * time.Second)
	used := make([][]time.Duration, len(agents))
	for range samples {
		var before []time.Duration
		for _, agent := range agents {
			cpu, _ := usageOf(b, agent)
			before = append(before, cpu)
		}
		<-time.After(period)
		for i, agent := range agents {
			cpu, _ := usageOf(b, agent)
			used[i] = append(used[i], cpu-before[i])
		}
	}
	for i, m := range hosts {
		slices.Sort(used[i])
		b.ReportMetric(used[i][samples/2].Seconds()*1000/period.Seconds(), m.name+"-ms/s")
	}
}
