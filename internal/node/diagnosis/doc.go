// Package diagnosis notices the problems that belong to no other part: that the node is cut off, that packets of
// another cluster, key or transport arrive, that the clock was stepped, and that a slow reader has lost something.
//
// All methods of a [Monitor] run on the loop.
package diagnosis
