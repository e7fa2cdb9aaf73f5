// Package probe measures everyday workloads on whole nodes, in virtual time and on the network of
// package simnet.
//
// Its tests check the fixed bounds in a few of the conditions. With -print they measure all
// conditions instead, for the command everyday, which builds the probe against the working tree and
// against a release. It may therefore import only the public API of the latest release, and the
// packages that this command copies.
package probe
