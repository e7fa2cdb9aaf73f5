// Package early sets metrics up before memberlist is initialized, and with as few settings as possible.
package early

import (
	"time"

	"github.com/armon/go-metrics"
)

// Sink gets the metrics.
var Sink = metrics.NewInmemSink(time.Hour, 2*time.Hour)

func init() {
	if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true}, Sink); err != nil {
		panic(err)
	}
}
