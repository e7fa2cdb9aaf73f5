// Package prom exports the metrics of a [selkie.Node] to Prometheus:
//
//	prometheus.MustRegister(prom.NewCollector(node))
//
// The metrics are those of the agent, so the dashboard and the alerts in deploy/ work for any
// program. docs/reference/metrics.md lists them. It is a module of its own, so that selkie itself
// has no dependencies.
package prom

import (
	"runtime"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// NewCollector returns a collector of the metrics of a node. No metric has a label for single
// members, because a cluster may have very many.
//
// It counts changes of members from the call on, with a goroutine that ends when the node is
// closed. So call it once, right after [selkie.Start]. A closed node keeps its last values.
//
// To have several nodes in one registry, give each a label with [prometheus.WrapRegistererWith].
func NewCollector(node *selkie.Node) prometheus.Collector {
	return &collector{node: node, transitions: countTransitions(node)}
}

type collector struct {
	node        *selkie.Node
	transitions *transitions
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range all {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *collector) Collect(to chan<- prometheus.Metric) {
	count := func(d *prometheus.Desc, n uint64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	gauge := func(d *prometheus.Desc, n int, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	s := c.node.Stats()
	collectProtocol(s.Protocol, count, gauge)
	collectPackets(s, count)
	collectData(s, count, gauge)
	c.collectMembers(count, gauge)
	c.collectKeys(gauge)
	collectServices(c.node.Self(), gauge)
	collectLabels(c.node.Self(), gauge)
	c.collectProblems(gauge)
	gauge(metricConnections, s.Connections)
	if !s.CertificateExpiry.IsZero() { // an int of 32 bits ends in 2038
		to <- prometheus.MustNewConstMetric(metricExpiry, prometheus.GaugeValue, float64(s.CertificateExpiry.Unix()))
		overdue := 0
		if s.CertificateOverdue {
			overdue = 1
		}
		gauge(metricOverdue, overdue)
	}
	c.collectRevocations(to)
	gauge(metricBuild, 1, selkie.Version(), runtime.Version())
}

// Functions that send a counter or a gauge.
type (
	counting func(d *prometheus.Desc, n uint64, labels ...string)
	gauging  func(d *prometheus.Desc, n int, labels ...string)
)

func collectProtocol(p swim.Stats, count counting, gauge gauging) {
	gauge(metricHealth, p.Health)
	gauge(metricBacklog, p.Backlog)
	count(metricProbes, p.ProbesAnswered, "answered")
	count(metricProbes, p.ProbesFailed, "failed")
	count(metricProbes, p.ProbesVoid, "void")
	count(metricProbesRelayed, p.ProbesRelayed)
	count(metricRefutations, p.Refutations)
	count(metricRenewals, p.Renewals)
	for i := range p.Sent {
		if m := swim.Message(i); m.Valid() {
			count(metricMsgSent, p.Sent[i], m.String())
			count(metricMsgReceived, p.Received[i], m.String())
		}
	}
}

func collectPackets(s selkie.Stats, count counting) {
	count(metricSent, s.PacketsSent)
	count(metricReceived, s.PacketsReceived)
	count(metricBytesSent, s.BytesSent)
	count(metricBytesReceive, s.BytesReceived)
	count(metricSendErrors, s.SendErrors)
	count(metricStreams, s.Streams)
	count(metricStreamsOut, s.StreamsRefused)
	count(metricStreamProbes, s.StreamProbes)
	count(metricStreamAcks, s.StreamAcks)
	count(metricDials, s.Dials)
	count(metricDialsRefused, s.DialsRefused)
	count(metricDialsDropped, s.DialsDropped)
	count(metricLogLost, s.LogLost)
	count(metricEntriesRefused, s.EntriesRefused)
	count(metricBadServices, s.BadServices)
	count(metricPayloadsLost, s.MessagesLost, "message")
	count(metricPayloadsLost, s.BroadcastsLost, "broadcast")
	dropped := make(map[string]uint64)
	for i, n := range s.Protocol.Drops {
		dropped[swim.Drop(i).String()] += n
	}
	for reason, n := range s.Refused {
		dropped[reason] += n
	}
	for reason, n := range dropped {
		count(metricDropped, n, reason)
	}
}

func collectData(s selkie.Stats, count counting, gauge gauging) {
	count(metricUndelivered, s.BroadcastsUndelivered)
	gauge(metricPending, s.PendingWrites, "write")
	gauge(metricPending, s.PendingBroadcasts, "broadcast")
	gauge(metricMapEntries, s.MapEntries)
	gauge(metricMapBytes, s.MapBytes)
	gauge(metricMapOwn, s.MapOwnBytes)
	gauge(metricMapDeleted, s.MapDeletedBytes)
}

// collectServices sends no reasons: they are free text, and each would make a new series.
func collectServices(self selkie.Member, gauge gauging) {
	_, isDrained := self.Drained()
	gauge(metricDrained, oneIf(isDrained))
	usable, undrained := make(map[string]bool), make(map[string]bool) // by service: whether any instance is so
	standby := make(map[string]bool)
	for s := range self.Services() {
		standby[s.Name] = standby[s.Name] || strings.HasPrefix(s.Failure, "standby: ")
		usable[s.Name] = usable[s.Name] || self.Usable(s)
		undrained[s.Name] = undrained[s.Name] || s.Failure != "drained" && !strings.HasPrefix(s.Failure, "drained: ")
	}
	for name, isUsable := range usable {
		gauge(metricServiceUsable, oneIf(isUsable), name)
		gauge(metricServiceDrained, oneIf(!undrained[name]), name)
		gauge(metricServiceStandby, oneIf(standby[name]), name)
	}
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func (c *collector) collectKeys(gauge gauging) {
	held, missing := 0, 0
	for _, k := range c.node.Keys() {
		if k.Held {
			held++
		}
		if k.Primary {
			missing = len(k.Missing)
		}
	}
	gauge(metricKeys, held)
	gauge(metricKeyMissing, missing)
}

func (c *collector) collectRevocations(to chan<- prometheus.Metric) {
	sent := make(map[[2]string]bool) // two long names may be equal after they were cut
	for _, list := range c.node.RevocationLists() {
		labels := [2]string{strings.ToValidUTF8(list.Issuer, "?"), list.Digest}
		if sent[labels] {
			continue
		}
		sent[labels] = true
		to <- prometheus.MustNewConstMetric(metricRevoked, prometheus.GaugeValue, float64(list.Revoked), labels[:]...)
		to <- prometheus.MustNewConstMetric(metricListIssued, prometheus.GaugeValue, float64(list.Issued.Unix()), labels[:]...)
	}
}

// collectProblems sends every kind, so that an alert can tell 0 from a missing metric.
func (c *collector) collectProblems(gauge gauging) {
	current := make(map[selkie.ProblemKind]int)
	for _, p := range c.node.Problems() {
		current[p.Kind] = 1
	}
	for _, kind := range selkie.ProblemKinds() {
		gauge(metricProblems, current[kind], string(kind))
	}
}

func (c *collector) collectMembers(count counting, gauge gauging) {
	states := map[selkie.State]int{selkie.Alive: 0, selkie.Suspect: 0, selkie.Down: 0, selkie.Left: 0}
	for m := range c.node.Members() {
		states[m.State]++
	}
	for state, n := range states {
		gauge(metricMembers, n, state.String())
	}
	moves, suspected := c.transitions.counts()
	for m, n := range moves {
		count(metricTransitions, n, m.from, m.to)
	}
	count(metricSuspicions, suspected)
}
