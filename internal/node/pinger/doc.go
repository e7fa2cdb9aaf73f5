// Package pinger finds out which members this node can reach, so that package catalog can keep
// calls away from the others.
//
// Declaring a member down affects the whole cluster, so SWIM does it slowly, and never for a single
// broken link. Choosing an endpoint is a local decision, and the next answer corrects a mistake. So
// the node pings a member at the first hint of trouble. The comments refer to the rules P1 to P9 of
// docs/internals/endpoints.md.
//
// A [Table] applies the rules, and has no clock or socket. A [Pinger] connects it to a node. The
// loop owns both.
package pinger
