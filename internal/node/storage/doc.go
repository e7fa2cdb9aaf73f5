// Package storage keeps a node's data directory: the saved members, their names and tags, and the
// journal of the maps. An agent without one has an [Implicit] directory.
//
// A nil [Dir] stands for a node without a directory, and does nothing. Open, Connect, Start and
// Restore are called before the loop runs, and Err after it has ended. SyncMaps and SetAside wait
// for the disk, and run on other goroutines. The remaining methods run on the loop, which waits for
// the disk only in Finish.
package storage
