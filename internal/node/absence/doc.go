// Package absence updates a node's member list after it restarts from a saved state or resumes from
// a long suspension.
//
// Such a node remembers members that may have died so long ago that the cluster has forgotten them.
// It therefore doubts them all (see [swim.Core.Doubt]), which keeps them from spreading. The first
// member list confirms those that still exist, and the node asks a member what has become of the
// rest. Every node that has started also asks which members went down before that.
// docs/internals/absence.md has the rules.
//
// All methods run on the node's event loop, unless their comments say otherwise.
package absence
