// Package parttest has the fixtures for testing one part of a node without running the node:
// identities, a loop that does not run, and a transport that keeps what is sent. The test takes the
// role of the loop.
package parttest
