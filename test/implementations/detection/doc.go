// Package detection compares selkie with hashicorp/memberlist on a simulated network, where hundreds
// of samples are cheap: how soon a dead machine is declared down, and how often a short cut has the
// same effect. The benchmarks are tests, because package synctest needs a test.
//
//	go test ./test/implementations/detection -v -runs 200
package detection
