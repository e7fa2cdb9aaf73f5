// Package simnet simulates the network between whole nodes, for tests in virtual time (see
// [testing/synctest]).
//
// A [Network] has machines, each of which is a [Host] with a zone and a link. A process listens
// on a [Socket], which is a transport for a node. Datagrams and connections both take the delay of
// their path, share the links of their hosts, and suffer from loss and cuts.
//
// Connections behave like TCP on Linux. They take a round trip to open, begin with a window of ten
// segments that doubles in each round trip, shrink it after a loss or a pause, and send lost
// segments again after ever longer timeouts. Two things are kinder than in a real network:
// acknowledgements take no room in an upload, and connections fill an upload's queue only up to
// [Resources.Backlog], so they lose nothing there. One is harsher: a lost segment is sent again
// even if the window is full, so connections overrun a limited download more than real ones.
//
// Users reach this network through package selkietest, and through transport/mem.
//
// A [Trace] has a hash of all packets, which shows whether two runs were the same.
//
// The network starts no goroutine that outlives an event, so a test need not wait for it at the
// end. The package imports only the standard library, because benchmarks copy it into the trees of
// earlier releases.
package simnet
