// Package diagnosis notices the problems that no other component detects: that the node is cut off,
// that packets with another cluster name, encryption key or transport arrive, that the clock was
// stepped, that the process was paused, and that events or messages were lost.
//
// All methods of a [Monitor] run on the loop.
package diagnosis
