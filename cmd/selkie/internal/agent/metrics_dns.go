package agent

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie/cmd/selkie/internal/nameserver"
)

var (
	metricDNSAnswers   = prometheus.NewDesc("selkie_dns_answers_total", "Answers of --dns.", []string{"code"}, nil)
	metricDNSMalformed = prometheus.NewDesc("selkie_dns_malformed_total", "Packets at --dns that were no question.", nil, nil)
	metricDNSDropped   = prometheus.NewDesc("selkie_dns_dropped_total", "Questions at --dns that got no answer, because there were too many or sending failed.", nil, nil)
)

// dnsCollector returns a collector of the counters of a name server.
func dnsCollector(stats func() nameserver.Stats) prometheus.Collector {
	return prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		count := func(d *prometheus.Desc, n uint64, labels ...string) {
			to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
		}
		s := stats()
		for code, n := range s.Answers {
			count(metricDNSAnswers, n, code)
		}
		count(metricDNSMalformed, s.Malformed)
		count(metricDNSDropped, s.Dropped)
	})
}
