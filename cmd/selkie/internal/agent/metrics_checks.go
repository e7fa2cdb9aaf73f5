package agent

import "github.com/prometheus/client_golang/prometheus"

var metricCheckFailures = prometheus.NewDesc("selkie_check_failures_total",
	"Failed runs of a service's health check, including those that left it usable.", []string{"service"}, nil)

func (s *serviceSet) collectMetrics(to chan<- prometheus.Metric) {
	for service, count := range s.failures() {
		to <- prometheus.MustNewConstMetric(metricCheckFailures, prometheus.CounterValue, float64(count), service)
	}
}
