// Package identity decides who this node is: its address and generation, whether it takes part or
// is leaving, and the cluster name and keys that its packets carry.
//
// The methods of [Self] and [Credentials] run on the loop, unless they say otherwise.
// [Self.CheckName] waits for a lookup and for the loop, so it runs on another goroutine. Any
// goroutine may call the functions.
package identity
