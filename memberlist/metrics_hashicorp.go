//go:build !armonmetrics

package memberlist

import "github.com/hashicorp/go-metrics"

// A metricLabel is a Label of hashicorp/go-metrics, which gets the metrics without the build tag
// armonmetrics.
type metricLabel = metrics.Label

var (
	incrCounter  = metrics.IncrCounterWithLabels
	setGauge     = metrics.SetGaugeWithLabels
	addSample    = metrics.AddSampleWithLabels
	measureSince = metrics.MeasureSinceWithLabels
	metricsInUse = metrics.Default
)
