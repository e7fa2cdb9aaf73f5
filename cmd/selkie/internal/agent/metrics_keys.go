package agent

import "github.com/prometheus/client_golang/prometheus"

var metricKeyRetired = prometheus.NewDesc("selkie_key_retired_seconds", "Unix time at which the grace period of a key that this agent has retired ends, or has ended.", []string{"key"}, nil)

func (k *keyring) collectMetrics(to chan<- prometheus.Metric) {
	retired := k.retired.Load()
	if retired == nil {
		return
	}
	for id, end := range *retired {
		to <- prometheus.MustNewConstMetric(metricKeyRetired, prometheus.GaugeValue, float64(end.Unix()), id)
	}
}
