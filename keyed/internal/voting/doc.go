// Package voting lets the hosts of a table agree on a plan (rules T1 to T3, T8 and T9 of
// docs/internals/tables.md).
//
// A [Coordinator] says what to ask the hosts, and takes their votes. A [Voter] has one host's
// promises. Both are plain values without a lock, a clock, a goroutine or randomness of their own,
// so the same inputs always give the same outputs. Package keyed sends their messages.
package voting
