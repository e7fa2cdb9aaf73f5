// Package servers has no code. Its module pins the releases of etcd and NATS that the benchmarks
// run, and .ci/peers builds them.
package servers
