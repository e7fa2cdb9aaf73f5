package leases

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/metrics"
	"github.com/selkie-go/selkie/leader"
)

var (
	metricLeaseHeld     = prometheus.NewDesc("selkie_lease_held", "1 while a lease is held through this agent, and 0 while its clients only wait for it.", []string{"lease"}, nil)
	metricLeaderFounded = prometheus.NewDesc("selkie_leader_founded", "1 if this member knows of a group that grants leases.", nil, nil)
	metricLeaderKnown   = prometheus.NewDesc("selkie_leader_known", "1 if this member knows the Raft leader of the voters.", nil, nil)
	metricLeaderVoter   = prometheus.NewDesc("selkie_leader_is_voter", "1 if this member votes on leases.", nil, nil)
	metricLeaderElected = prometheus.NewDesc("selkie_leader_is_raft_leader", "1 if this member is the Raft leader of the voters.", nil, nil)
	metricLeaderTerm    = prometheus.NewDesc("selkie_leader_term", "Raft term, which grows with each election. 0 on a member that may not vote.", nil, nil)
	metricLeaderLeases  = prometheus.NewDesc("selkie_leader_leases", "Leases in this member's copy of the Raft log, which only voters have.", nil, nil)
	metricLeaderSyncs   = prometheus.NewDesc("selkie_leader_syncs_total", "Writes of this voter to its disk.", nil, nil)
	metricLeaderDropped = prometheus.NewDesc("selkie_leader_dropped_total", "Messages about leases that were malformed or misdirected, or found a queue full.", nil, nil)
)

var metricFailovers = prometheus.NewDesc("selkie_lease_failovers_total",
	"Holders at this agent that were told to give way to a standby because of a health check or an unreachable server.", nil, nil)

var leaseProblemKinds = []selkie.ProblemKind{
	leader.ProblemNoMajority, leader.ProblemVoterMissing, leader.ProblemNotFounded,
	leader.ProblemVoters, leader.ProblemConflict, leader.ProblemDirectory, leader.ProblemWaiting,
}

// CollectMetrics reports nothing unless leases are in use.
func (s *Service) CollectMetrics(to chan<- prometheus.Metric) {
	if !s.IsInUse() {
		return
	}
	flag := func(d *prometheus.Desc, isSet bool, labels ...string) {
		to <- metrics.Flag(d, isSet, labels...)
	}
	stats, problems := s.group.Stats(), s.group.Problems()
	flag(metricLeaderFounded, stats.Founded)
	flag(metricLeaderKnown, stats.HasLeader)
	flag(metricLeaderVoter, stats.Voter)
	flag(metricLeaderElected, stats.Leader)
	for lease, isHeld := range s.local.list() {
		flag(metricLeaseHeld, isHeld, lease)
	}
	for _, kind := range leaseProblemKinds {
		to <- metrics.Problem(string(kind), slices.ContainsFunc(problems, func(p selkie.Problem) bool { return p.Kind == kind }))
	}
	to <- prometheus.MustNewConstMetric(metricLeaderLeases, prometheus.GaugeValue, float64(stats.Leases))
	to <- prometheus.MustNewConstMetric(metricLeaderTerm, prometheus.GaugeValue, float64(stats.Term))
	to <- prometheus.MustNewConstMetric(metricLeaderSyncs, prometheus.CounterValue, float64(stats.Syncs))
	to <- prometheus.MustNewConstMetric(metricLeaderDropped, prometheus.CounterValue, float64(stats.Dropped))
	to <- prometheus.MustNewConstMetric(metricFailovers, prometheus.CounterValue, float64(s.local.failovers.Load()))
}
