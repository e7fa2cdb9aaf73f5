package selkie

// Owners returns the members that a key belongs to, the most important one first: up to count active
// ones. Nodes that know the same members return the same owners. When a member comes or goes, only
// its own keys move, and one that restarts at its address owns what it did before.
//
// Two tags matter. A member with the tag weight=2 owns twice as many keys as one without, and with
// weight=0 it owns none. Any value but a whole number counts as 1, and its member logs a warning.
// Owners have different values of the tag zone as far as there are enough.
//
// Owners uses rendezvous hashing. It takes no lock. A drained member owns no keys, and [Node.OwnersOf]
// chooses among the members of one service.
func (n *Node) Owners(key string, count int) []Member {
	return n.members.owners.of(n.members.view()).owners(key, count)
}
