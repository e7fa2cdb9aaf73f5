// Package leader puts exactly one member of a cluster in charge of a job, with named leases and
// fencing tokens. Use it for leader election and distributed locks.
//
// One, three or five members are voters. They agree on the leases with etcd's Raft library, and
// keep its log in a directory. Any member can hold a lease. All messages travel through the
// [selkie.Node], so a [Group] needs no further port or server.
//
//	group, err := leader.Start(node, leader.Config{Dir: dir, Voters: []string{"a", "b", "c"}})
//	...
//	err = group.Lead(ctx, "scheduler", func(ctx context.Context, lease *leader.Lease) error {
//		return schedule(ctx, lease.Token()) // until ctx ends
//	})
//
// # The promise
//
// Two holders never have a valid lease of the same name at the same time, as long as every clock
// runs within 10 % of its true speed and no directory is copied or restored. Within a group, each
// grant has a greater token than all before it. Without a majority of the voters, nobody holds a
// lease.
//
// A process can be frozen between checking its lease and acting on it. If that would do harm, send
// the token with each write, and let the receiver refuse tokens that are smaller than the greatest
// one it has seen.
//
// A lease does not make a [selkie.Map] consistent: the next holder can read an old value, even
// after [selkie.Node.Sync].
//
// To spread many work items over all members, where two owners for a moment do no harm, use
// [selkie.Node.Owners] instead.
package leader
