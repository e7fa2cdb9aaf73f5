// Package detection compares selkie with hashicorp/memberlist on a simulated network, where hundreds
// of samples are cheap: how soon a dead machine is declared down, how often a short cut has the same
// effect, how long it takes if many machines die together, and what a cut between some members
// costs. The benchmarks are tests, because package synctest needs a test.
//
//	go test ./test/implementations/detection -v -run 'ADeadMachine|ACut' -runs 200
//	go test ./test/implementations/detection -v -run CorrelatedFailures -full -runs 15 -timeout 30m
//	SELKIE_LONG=1 go test ./test/implementations/detection -v -run PartialFailures -full -runs 5
package detection
