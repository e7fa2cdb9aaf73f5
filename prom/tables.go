package prom

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/selkie-go/selkie/keyed"
)

// NewTableCollector returns a collector of one member's share of a table. Its metrics have the
// table's name as the label "table". Add up all hosts to get those of the whole table.
func NewTableCollector[V any](table *keyed.Table[V]) prometheus.Collector {
	labels := prometheus.Labels{"table": table.Name()}
	c := &tableCollector{stats: table.Stats}
	for _, m := range tableMetrics {
		c.descriptions = append(c.descriptions, prometheus.NewDesc("selkie_table_"+m.name, m.help, nil, labels))
	}
	return c
}

var tableMetrics = []struct {
	name, help string
	value      func(keyed.Stats) int64
}{
	{"hosts", "Hosts that take part in the table, as far as this one knows.", func(s keyed.Stats) int64 { return int64(s.Hosts) }},
	{"parts", "Parts that this host serves, out of 1,024.", func(s keyed.Stats) int64 { return int64(s.Parts) }},
	{"keys", "Keys in the parts that this host serves.", func(s keyed.Stats) int64 { return int64(s.Keys) }},
	{"bytes", "Space that the table takes on this host, second copies included.", func(s keyed.Stats) int64 { return s.Bytes }},
	{"max_bytes", "The limit of that space.", func(s keyed.Stats) int64 { return s.MaxBytes }},
	{"single_parts", "Served parts without a whole second copy.", func(s keyed.Stats) int64 { return int64(s.SingleParts) }},
	{"moving_parts", "Served parts that are not yet on the hosts that should have them.", func(s keyed.Stats) int64 { return int64(s.MovingParts) }},
	{"gaps", "Served parts that may lack keys, or have values that may be stale.", func(s keyed.Stats) int64 { return int64(s.Gaps) }},
}

type tableCollector struct {
	stats        func() keyed.Stats
	descriptions []*prometheus.Desc // They are in the order of tableMetrics.
}

// Describe implements [prometheus.Collector].
func (c *tableCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range c.descriptions {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *tableCollector) Collect(to chan<- prometheus.Metric) {
	s := c.stats()
	for i, m := range tableMetrics {
		to <- prometheus.MustNewConstMetric(c.descriptions[i], prometheus.GaugeValue, float64(m.value(s)))
	}
}
