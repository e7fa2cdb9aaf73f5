// Package netns runs real processes on simulated networks. Each process is in a network namespace
// of its own. A bridge connects them, and drops packets as a test requires. It needs Linux and
// root, and the namespaces end with the process of the test.
//
// The package also launches the member processes of test/networks and test/implementations. Each
// test binary passes its own member program to [Main], and starts it with [Namespace.Start]. The
// program reads [Commands] from its standard input and prints each event as a [Line].
package netns
