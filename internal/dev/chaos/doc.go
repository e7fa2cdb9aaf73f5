// Package chaos tests whole nodes against the promises of docs/library/maps-and-messages.md, in virtual time.
//
// The network is one of package simnet, so delay, loss, cuts and narrow uploads affect datagrams and streams alike.
//
// A seed draws a cluster and a sequence of steps, each a workload or a fault. Every call is recorded with
// its result. Now and then the faults end, and the members must settle in a state that the models of maps,
// broadcasts and requests allow. The models know only the public API. Under scarce resources, which are narrow
// uploads, long paths and slow machines, the bytes, dials and time of a workload are bounded too.
//
//	go test ./internal/dev/chaos -first 1000 -seeds 500
//	go test ./internal/dev/chaos -transport tls -seeds 500
//	go test ./internal/dev/chaos -with "scarce workload" -without . -seeds 500
//	go test ./internal/dev/chaos -relayed -with "failing relay" -seeds 500
//
// Under "go test", a seed fixes only the steps. Under internal/dev/repeat it also fixes the scheduler and the random
// choices of the nodes, so a run repeats exactly, and a failure is shrunk to the steps that it needs:
//
//	go run ./internal/dev/repeat -first 1000 -seeds 500 ./internal/dev/chaos -test.run KeepTheir -seed {}
package chaos
