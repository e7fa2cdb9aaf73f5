// Package nodetest starts whole nodes and clusters for tests, mostly on a network in memory and in virtual time.
//
// Every node is closed at the end of its test, which fails if the invariants of the node do not hold then. [Part] gives
// access to the inside of a node. Tests of the root package can import this package only from package selkie_test.
package nodetest
