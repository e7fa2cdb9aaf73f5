// Package ownership finds the owners of keys among the members of a view, and tells watchers when
// keys move. Package rendezvous does the hashing.
//
// Nothing here runs on the loop. Any goroutine may use a [Cache], an [Index] or a [Snapshot].
package ownership
