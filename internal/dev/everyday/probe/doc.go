// Package probe measures everyday workloads on whole nodes, in virtual time and on the network of package simnet.
//
// Its test checks the fixed bounds in a few of the conditions. With -print it measures all conditions instead, for the
// command everyday, which builds it against the working tree and against a release. It may therefore import only the
// public API of release 0.3, and the packages that this command copies.
package probe
