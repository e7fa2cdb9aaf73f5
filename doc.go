// Package selkie is cluster membership without a server: every member of a cluster knows within
// seconds which others are alive.
//
// A [Node] is one member. It joins the cluster through any other member. This is a whole service:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	node, err := selkie.Start(ctx, selkie.Config{
//		Bind:    "127.0.0.1:7950",
//		Seeds:   []string{"127.0.0.1:7946"},
//		Cluster: "default",                    // the name that agents use
//		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // needed beyond loopback
//		Log:     slog.Default(),
//	})
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer node.Close()
//	for event := range node.Watch(ctx) {
//		fmt.Println(event.Kind, event.Member)
//	}
//	node.Leave(context.Background()) // the others see a clean shutdown, not a crash
//
// [Node.Members] lists all members with their names and tags. [Node.Watch] returns the changes: a
// member comes up, is declared down, leaves, or restarts at the same address. [Node.Leave] announces
// a clean shutdown, so the others get [EventLeft] and not [EventDown]. With [Config.DataDir] a node
// finds the cluster again after a restart.
//
// A member can offer services, such as an HTTP server. List them in [Config.Services], and call [Node.Offer] to
// add one later or to report that it fails. A caller finds them by name:
//
//   - [Node.Resolve] returns the [EndpointSet] to which calls should go now. It reads from memory, so call it
//     for each request.
//   - [Node.WatchEndpoints] returns that set whenever it changes, for a program that keeps connections.
//   - [EndpointSet.All] lists the endpoints, [EndpointSet.Pick] chooses some at random, and
//     [EndpointSet.ForKey] chooses the same ones for a key on every member.
//
// To stop a server without a failed request, call [Node.Drain], wait a few seconds, stop the server, and leave.
//
// For HTTP and gRPC you need not choose endpoints yourself. Package [github.com/selkie-go/selkie/selkiehttp] has an
// http.RoundTripper, and module [github.com/selkie-go/selkie/selkiegrpc] has a gRPC resolver.
//
// Members can also talk to each other. [Node.Send] sends a payload to one member, [Node.Broadcast]
// to all, and [Node.Request] returns an answer. [Node.Receive] returns what other members sent, and a
// [Topic] keeps the messages of one component apart. A [Node.Map] is a map that all members share, even
// those that join later. Package keyed has a sharded table with two copies of each key.
// Package presence has a table whose entries vanish with their member, such as the users that are
// connected to it.
//
// Members can divide keys, such as the IDs of users, among themselves. How to find a key's owner depends on who asks:
//
//	A caller of a service                 EndpointSet.ForKey, which skips the owners that cannot serve
//	A caller over HTTP or gRPC            selkiehttp.Transport.Key or selkiegrpc.WithKey, which use ForKey
//	A member, if all share the work       Node.Owners
//	A server, among those of its service  Node.OwnersOf, whose keys stay in place while an owner fails
//	An owner that hands data over         Node.WatchOwners or WatchOwnersOf, and Ownership.Moved
//
// Package admin serves a web UI and an HTTP API for a node, and module prom has its metrics.
//
// Two members may see different members for a while. They agree soon after the network lets them.
// This package has no leader and no quorum, so two members can both believe that they own a key. A job that only
// one member may do needs a lease, which module leader provides.
//
// With [Config.Keys] everything is encrypted and authenticated, and keys can be replaced while the
// cluster runs. Without keys, anybody who can send a packet to a member can take part in the
// cluster. docs/security.md in the repository has the threat model, docs/library/guide.md is a
// tutorial, and docs/agent/networking.md explains ports and addresses.
//
// Nothing is logged unless [Config.Log] is set. No goroutine runs before [Start] or after
// [Node.Close].
package selkie
