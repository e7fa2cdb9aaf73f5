// Package faults tests whole nodes in virtual time, against the manual's promises about maps,
// messages, services, owners and leases. It is a module of its own, because the root module must
// not require the module leader.
//
// The network is one of package simnet, so delay, loss, cuts and narrow uploads affect datagrams
// and streams alike.
//
// A seed draws a cluster and a sequence of steps, each a workload or a fault. Every call is
// recorded with its result. Now and then the faults end, and the members must settle in a state
// that the models of maps, broadcasts, requests, owners and leases allow. The models know only the
// public API. Under scarce resources, which are narrow uploads, long paths and slow machines, the
// bytes, dials and time of a workload are bounded too.
//
// Most clusters have two to nine members. One in 40 has 50, and relays in the real tree. One in
// four holds leases. About a third are on IPv6, and half of those have neither names nor keys.
//
//	go test ./test/faults -first 1000 -seeds 500
//	go test ./test/faults -transport tls -seeds 500
//	go test ./test/faults -leases -seeds 500
//	go test ./test/faults -size large -seeds 20
//	go test ./test/faults -with "scarce workload" -without . -seeds 500
//	go test ./test/faults -relayed -with "failing relay" -seeds 500
//
// Under "go test", a seed fixes only the steps. Under internal/tools/repeat it also fixes the
// scheduler and the random choices of the nodes, so a run repeats exactly, and a failure is shrunk
// to the steps that it needs:
//
//	go run ./internal/tools/repeat -first 1000 -seeds 500 ./test/faults -test.run KeepTheir -seed {}
package faults
