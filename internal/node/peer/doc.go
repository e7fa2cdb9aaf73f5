// Package peer sends a message to another member and matches its reply, outside the SWIM protocol.
// It also finds out which features another member has, and refuses one that is too old.
//
// The methods that send or read the core run on the loop. The methods that take a context wait, and
// run on any other goroutine. Those that only look up or register a request or a feature may be
// called anywhere.
package peer
