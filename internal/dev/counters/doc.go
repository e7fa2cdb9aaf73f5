// Package counters runs real processes that share a table of counters, and that put it under load.
// The tests and the benchmark of package keyed use it. It needs Linux.
package counters
