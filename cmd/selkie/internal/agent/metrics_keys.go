package agent

import "github.com/prometheus/client_golang/prometheus"

var metricKeyRetired = prometheus.NewDesc("selkie_key_retired_seconds", "Unix time at which the grace period of a key that this agent has retired ends, or has ended.", []string{"key"}, nil)

// A keyCollector collects the retired keys of an agent.
type keyCollector struct{ *keyring }

// Describe implements [prometheus.Collector].
func (keyCollector) Describe(to chan<- *prometheus.Desc) { to <- metricKeyRetired }

// Collect implements [prometheus.Collector].
func (c keyCollector) Collect(to chan<- prometheus.Metric) {
	retired := c.retired.Load()
	if retired == nil {
		return
	}
	for id, end := range *retired {
		to <- prometheus.MustNewConstMetric(metricKeyRetired, prometheus.GaugeValue, float64(end.Unix()), id)
	}
}
