// Package rendezvous chooses the members that own a key, by weighted rendezvous hashing across
// zones.
//
// It knows members only by their positions in the pages of a list. All releases must choose the
// same owners, so neither the hashes nor the order of equal scores may change. Nothing here runs on
// the loop in particular: a [Table] never changes, and any goroutine may search it.
package rendezvous
