// Package pace provides congestion control, so that a node does not react to slow answers by
// sending more.
//
// [RoundTrips] estimates how long each member takes to answer, so that a late answer is not taken
// for a lost one. [Repeats] limits the further copies of messages and requests, whose first copies
// are not paced. A [Budget] decides how much replication the node may have on its way, and backs
// off when answers are late. The protocol's probes and refutations use none of these: they never
// wait, and their timeouts depend only on the configuration.
//
// All methods may be called concurrently, and only those that take a context wait.
package pace
