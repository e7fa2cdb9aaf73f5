package memberlist

import (
	"reflect"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// hasSink reports whether the program has set go-metrics up.
var hasSink = watchForSink()

func watchForSink() func() bool {
	first := metricsInUse()
	hadSink := !reflect.ValueOf(first.Config).IsZero() // another package was initialized before this one
	return func() bool { return hadSink || metricsInUse() != first }
}

// metricKey returns the full name of a metric.
func metricKey(name ...string) []string { return append([]string{"memberlist"}, name...) }

// count adds to a counter. Like the functions below it clips the labels, because go-metrics appends
// to them.
func count(labels []metricLabel, n int, name ...string) {
	if hasSink() {
		incrCounter(metricKey(name...), float32(n), slices.Clip(labels))
	}
}

func gauge(labels []metricLabel, n int, name ...string) {
	setGauge(metricKey(name...), float32(n), slices.Clip(labels))
}

func sampleValue(labels []metricLabel, n int, name ...string) {
	addSample(metricKey(name...), float32(n), slices.Clip(labels))
}

// measure adds the time since a moment to a timer.
func measure(labels []metricLabel, began time.Time, name string) {
	if hasSink() {
		measureSince(metricKey(name), began, slices.Clip(labels))
	}
}

// withLabel returns new labels with one more.
func withLabel(labels []metricLabel, name, value string) []metricLabel {
	return append(slices.Clip(labels), metricLabel{Name: name, Value: value})
}

// layerMetrics is the [mlwire.Observer] of a member.
type layerMetrics struct{ config *Config }

func (l layerMetrics) Compressed(a mlwire.Algorithm, skipped bool, err error) {
	labels := l.attempt("compress", a, err)
	if skipped {
		count(withLabel(labels, "reason", "size_worse_than_original"), 1, "compress", "skipped_total")
	}
}

func (l layerMetrics) Decompressed(a mlwire.Algorithm, err error) { l.attempt("decompress", a, err) }

func (l layerMetrics) EncryptedStream(size int) {
	sampleValue(l.config.MetricLabels, size, "size", "remote")
}

// attempt counts an attempt and its error, and returns their labels.
func (l layerMetrics) attempt(what string, a mlwire.Algorithm, err error) []metricLabel {
	labels := withLabel(l.config.MetricLabels, "algo", a.String())
	count(labels, 1, what, "attempts_total")
	if err != nil {
		count(labels, 1, what, "errors_total")
	}
	return labels
}
