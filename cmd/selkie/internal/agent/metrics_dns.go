package agent

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie/cmd/selkie/internal/nameserver"
)

var (
	metricDNSAnswers   = prometheus.NewDesc("selkie_dns_answers_total", "DNS responses.", []string{"code"}, nil)
	metricDNSMalformed = prometheus.NewDesc("selkie_dns_malformed_total", "Packets sent to --dns that were not DNS queries.", nil, nil)
	metricDNSDropped   = prometheus.NewDesc("selkie_dns_dropped_total", "DNS queries that got no response, because there were too many or sending failed.", nil, nil)
	metricDNSTruncated = prometheus.NewDesc("selkie_dns_truncated_total", "DNS responses that lacked some endpoints because they did not fit.", nil, nil)
	metricDNSStale     = prometheus.NewDesc("selkie_dns_stale_total", "DNS responses with the last known endpoints of down members, because this agent may be cut off.", nil, nil)
)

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
		count(metricDNSTruncated, s.Truncated)
		count(metricDNSStale, s.Stale)
	})
}
