// Package skew lets a test give one node's tables a clock that is off. All goroutines in virtual
// time otherwise share one clock.
package skew

import (
	"sync"
	"time"
)

var clocks sync.Map // It has a func() time.Time for some nodes.

// With calls a function, during which [ClockOf] returns a clock for a node.
func With(node any, clock func() time.Time, f func()) {
	clocks.Store(node, clock)
	defer clocks.Delete(node)
	f()
}

// ClockOf returns the clock of a node, which outside of tests is [time.Now].
func ClockOf(node any) func() time.Time {
	stored, _ := clocks.Load(node)
	if clock, isSet := stored.(func() time.Time); isSet {
		return clock
	}
	return time.Now
}
