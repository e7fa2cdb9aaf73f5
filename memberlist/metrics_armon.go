//go:build armonmetrics

package memberlist

import "github.com/armon/go-metrics"

// A metricLabel is a Label of armon/go-metrics, which gets the metrics with the build tag
// armonmetrics.
type metricLabel = metrics.Label

var (
	incrCounter  = metrics.IncrCounterWithLabels
	setGauge     = metrics.SetGaugeWithLabels
	addSample    = metrics.AddSampleWithLabels
	measureSince = metrics.MeasureSinceWithLabels
	metricsInUse = metrics.Default
)
