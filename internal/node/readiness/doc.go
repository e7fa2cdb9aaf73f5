// Package readiness decides whether a node can do its work: whether it has joined a cluster and has its members and
// maps, may start a new one, or has to wait. After a clean stop it also gives the saved members time to return.
//
// The methods of a [Tracker] run on the loop. IsSearching, WithoutAbsent, HasMembers and NoteCopy are for the goroutines
// of package replication instead.
package readiness
