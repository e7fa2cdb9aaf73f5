// Package networks tests real processes on the simulated networks of package netns. It checks that
// real clusters behave as the simulated ones.
//
// A busy machine can fail these tests, so "go test" skips them and "make real" runs them. They need
// Linux, root, and the commands ip, tc and nft (Debian packages iproute2 and nftables).
package networks
