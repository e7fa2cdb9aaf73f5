// Package pinger finds out which members this node can reach, so that package catalog can keep calls away from the others.
//
// A verdict of the protocol has to be right for every member, so it is slow, and it never comes for a single broken link.
// Whom to call is each node's own business, and the next answer undoes a mistake. So the node pings a member at the first
// hint of trouble. The comments refer to the rules P1 to P9 of docs/internals/endpoints.md.
//
// A [Table] applies the rules, and has no clock or socket. A [Pinger] connects it to a node. The loop owns both.
package pinger
