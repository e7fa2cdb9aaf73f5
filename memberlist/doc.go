// Package memberlist is the API of hashicorp/memberlist v0.7.0 on selkie's protocol. It speaks
// memberlist's wire, so a cluster changes over one process at a time. A program needs one line in its
// go.mod:
//
//	replace github.com/hashicorp/memberlist => github.com/selkie-go/selkie/memberlist v0.5.0
//
// Begin with [DefaultLANConfig], [Create] and [Memberlist.Join]. End with [Memberlist.Leave] and
// [Memberlist.Shutdown].
//
// Unlike with the original, partitions heal, a single accuser cannot declare a member dead, and a
// delegate that blocks does not stop the protocol. memberlist/README.md in the repository lists all
// differences.
package memberlist
