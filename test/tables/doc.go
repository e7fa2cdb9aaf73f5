// Package tables checks the guarantees of package keyed. Seeds draw faults on a simulated network,
// and Porcupine judges whether the calls of each key were linearizable. Real processes then count
// through restarts, kills and a partition.
package tables
