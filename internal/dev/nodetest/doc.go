// Package nodetest starts whole nodes and clusters for tests, mostly on a network in memory and in
// virtual time.
//
// Most tests use package mem. Those that need narrow uploads, counts of traffic, refused ports or
// the behaviour of TCP use package simnet, through [OnSimulatedLAN] or [InRack]. [Start] takes
// either network.
//
// Every node is closed at the end of its test, which fails if the invariants of the node do not
// hold then. [Part] gives access to the inside of a node. Tests of the root package can import this
// package only from package selkie_test.
package nodetest
