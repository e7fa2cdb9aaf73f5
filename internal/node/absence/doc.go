// Package absence brings a node up to date that returns from a saved state or from a long suspension.
//
// Such a node remembers members that may have died so long ago that the cluster has forgotten them. It therefore doubts
// them all (see [swim.Core.Doubt]), which keeps them from spreading. The first member list confirms those that still
// exist, and the node asks a member what has become of the rest. docs/internals/absence.md has the rules.
//
// The loop calls all methods, unless one says otherwise.
package absence
