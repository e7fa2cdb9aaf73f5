package agent

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/prom"

	dto "github.com/prometheus/client_model/go"
)

// metricProblems adds to a metric that the node registers, so both must have the same help text.
var metricProblems = prometheus.NewDesc("selkie_problems", "1 if this member has a problem of this kind, as 'selkie info' lists them.", []string{"kind"}, nil)

// metricsHandler serves the metrics of an agent to Prometheus.
func metricsHandler(node *selkie.Node, hooks []*hook, problems func() []client.Problem, more ...prometheus.Collector) http.Handler {
	m := &metrics{prometheus.NewRegistry(), node, hooks, problems}
	m.registry.MustRegister(
		prom.NewCollector(node),
		uncheckedCollector(collectProblemKinds),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "selkie_hook_events_dropped_total",
			Help: "Events that were dropped because an event handler was too slow.",
		}, func() float64 { dropped, _ := m.hookCounts(); return dropped }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "selkie_hook_failures_total",
			Help: "Runs of event handlers that failed.",
		}, func() float64 { _, failed := m.hookCounts(); return failed }),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	m.registry.MustRegister(more...)
	return promhttp.HandlerFor(m, promhttp.HandlerOpts{})
}

type metrics struct {
	registry *prometheus.Registry
	node     *selkie.Node
	hooks    []*hook
	problems func() []client.Problem // problems returns the agent's own problems, without the node's.
}

func (m *metrics) hookCounts() (dropped, failed float64) {
	for _, h := range m.hooks {
		d, f := h.counts()
		dropped += float64(d)
		failed += float64(f)
	}
	return dropped, failed
}

// Gather implements [prometheus.Gatherer]. It adds the problems of the agent and of stale answers
// to those of the node.
func (m *metrics) Gather() ([]*dto.MetricFamily, error) {
	families, err := m.registry.Gather()
	i := slices.IndexFunc(families, func(f *dto.MetricFamily) bool { return f.GetName() == "selkie_problems" })
	if i < 0 {
		return families, err
	}
	for _, p := range append(m.problems(), describe.StaleProblems(m.node)...) {
		for _, metric := range families[i].GetMetric() {
			if metric.GetLabel()[0].GetValue() == p.Kind {
				metric.Gauge.Value = new(1.0)
			}
		}
	}
	return families, err
}

// An uncheckedCollector declares no metrics in advance, so it may add to selkie_problems, which the
// node has registered. Unlike a [prometheus.CollectorFunc], it is not called at its registration,
// when the agent is not complete yet.
type uncheckedCollector func(chan<- prometheus.Metric)

// Describe implements [prometheus.Collector].
func (uncheckedCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (collect uncheckedCollector) Collect(to chan<- prometheus.Metric) { collect(to) }

// collectProblemKinds reports 0 for each kind of problem that only an agent has. [metrics.Gather]
// sets present problems to 1.
func collectProblemKinds(to chan<- prometheus.Metric) {
	for _, kind := range agentProblemKinds {
		to <- prometheus.MustNewConstMetric(metricProblems, prometheus.GaugeValue, 0, kind)
	}
}

// flagMetric returns a gauge that is 1 or 0.
func flagMetric(d *prometheus.Desc, isSet bool, labels ...string) prometheus.Metric {
	value := 0.0
	if isSet {
		value = 1
	}
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}
