// Package tree spreads parcels of data to all members of a large cluster, and tells their origin
// who has them.
//
// Each member arranges the members that it knows in a tree, its [View]. It passes a parcel to its
// neighbours there, and makes each responsible for the members behind it. Each neighbour's share is
// a range on a hash ring, which every member can interpret, so views may differ. The parcels that
// wait for a neighbour travel together, whoever they are from.
//
// Nothing here is needed for correctness except that no member is confirmed in error. A parcel may
// arrive twice, out of order or not at all, and its origin serves the unconfirmed members itself.
// docs/internals/relaying.md has the rules.
package tree
