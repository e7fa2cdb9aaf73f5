// Package presence is a table in which each member of a cluster lists what it has, such as its
// connected users. Every member reads the entries of all active members from memory, and a member's
// entries vanish when it fails or leaves.
//
//	online, err := presence.Open(node, "online")
//	if err != nil {
//		return err
//	}
//	err = online.Set("ada", []byte("phone"))
//	for _, entry := range online.Get("grace") {
//		fmt.Println("grace is connected to", entry.Member.Name())
//	}
//
// A member writes only its own entries, so several members can have the same key, and nobody can
// delete the entry of another member. Nothing is saved: a process that restarts begins without
// entries.
//
// Changes usually arrive within milliseconds. During a partition each side lists only its own
// members' entries, and the others come back when it heals. The table therefore cannot ensure that
// a key exists only once; that takes a lease of module leader.
//
// The package uses only the public API of a [selkie.Node]. docs/internals/presence.md describes its
// protocol.
package presence
