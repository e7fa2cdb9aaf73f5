// Package readiness decides whether a node can do its work: whether it has joined or started a
// cluster, which package joining decides, and whether it can reach the others. After a clean stop
// it also gives the saved members time to return.
//
// The methods of a [Tracker] run on the loop, except for those in copies.go.
package readiness
