// Package loop has what all parts of a node share: the lifetime, the clock, the log, the protocol
// core, and a way to run functions on the one goroutine that owns the core. That goroutine is
// called the loop; the root package runs it.
//
// Any goroutine may call the methods of an [Env], but those that wait for the loop must not be
// called on it. The methods that a [Loop] adds run on the loop, unless they say otherwise.
package loop
