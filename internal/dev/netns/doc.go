// Package netns tests real processes on simulated networks. Each process is in a network namespace of its own.
// A bridge connects them and drops packets as a test requires. The tests check that real clusters behave as
// the simulated ones.
//
// The package also launches the member processes of these tests and of the benchmarks in package bench. Each
// test binary passes its own member program to [Main], and starts it with [Namespace.Start]. The program reads
// [Commands] from its standard input and prints each event as a [Line].
//
// A busy machine can fail these tests, so "go test" skips them and "make real" runs them. They need Linux,
// root, and the commands ip, tc and nft (Debian packages iproute2 and nftables). The namespaces end with the
// process of the test.
package netns
