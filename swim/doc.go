// Package swim is the SWIM membership protocol: it finds out which members of a cluster are
// alive, and spreads that by gossip.
//
// A [Core] is the protocol without a goroutine, clock, socket or randomness of its own. A
// driver makes one with [New], and needs only four of its methods:
//
//   - [Core.Announce] asks a known address to let this member join. [Core.SetSeeds]
//     does so again whenever the member there is gone.
//   - [Core.HandleData] takes each packet that arrives.
//   - [Core.HandleTimer] takes each timer event when it is due.
//   - [Core.Leave] tells the others that this member stops.
//
// Each of them takes a [Runtime], which is your side of the protocol. The core asks it for
// the time, and has it send packets, schedule timer events, test ports, and report each
// [Notification], such as a [Member] that is up or down. examples/runtime implements one.
// Most programs want [github.com/selkie-go/selkie.Node] instead, which
// is a core with a socket, a clock and a goroutine.
//
// [New] takes an identity from [NewID], settings such as [LAN], [WAN] or [Local], and a
// packet format such as [Compact]. An [Outbox] is a ready-made Runtime that collects what
// the core asks for, which suits an event loop:
//
//	out := swim.NewOutbox[swim.ID](clock)
//	for {
//		select {
//		case p := <-packets:
//			core.HandleData(p, out)
//		case <-alarm.C:
//		}
//		for event := range out.Due() {
//			core.HandleTimer(event, out)
//		}
//		// send out.Packets, publish out.Notifications, and optionally test out.Dials
//		out.Reset()
//		alarm.Reset(out.Wake())
//	}
//
// The other names are for special needs: [Identity], [Codec] and [Plain] for identities and
// formats of your own, [BroadcastHandler] for payloads that travel with the gossip, and
// [Guard] for tests and simulations. examples/identity has an identity, a codec, a runtime and a handler.
//
// # Further methods by task
//
//   - List the members: [Core.Self], [Core.Active], [Core.NumActive], [Core.Member] and [Core.Known].
//   - Spread data: [Core.AddBroadcast], [Core.MaxPayload], [Core.Broadcast], [Core.Gossip] and [Core.SetMetadata].
//   - Save and restore: [Core.State] and [Core.Restore].
//   - Merge records and doubt them: [Core.Apply], [Core.Doubt], [Core.Doubted], [Core.Dismiss] and
//     [Core.MayBeCutOff].
//   - Come back: [Core.ChangeIdentity] and [Core.ReuseIdentity].
//   - Tune and observe: [Core.Config], [Core.Configure], [Core.Stats], [Core.HandleDial] and [Core.AwaitRestarts].
//
// You can ignore the rest, which serves selkie's own node, memberlist module and simulator:
// Age, AnnounceOnce, Believe, GossipTo, HandleStream, HandleUpdate, Hash, Held, PreferredRelay,
// Probing, Reached, Reading, SendState, Steer, Sync, Synced, Unanswered and UseConnections.
//
// # Departures from the paper
//
// The paper is "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership
// Protocol", Das, Gupta, Motivala, 2002. docs/internals/protocol.md lists the differences and their
// reasons. The important ones:
//
//   - A member that had refuted a suspicion before it was declared down comes back. Only
//     the member itself raises its incarnation.
//   - A verdict needs two accusers. With one, the member is unconfirmed: down for our owner
//     alone, and a suspect for all others, because we may be cut off ourselves.
//   - Each member that holds a suspicion runs its deadline, and every packet to a suspect
//     tells it of the suspicion.
//   - Left is a state of its own: leaving is not a failure.
//   - Seeds are always contacted, and members that are down until they are forgotten. So
//     partitions heal.
//   - A process that paused, or receives nothing, suspects itself and not the others.
//
// All parts of "Lifeguard: Local Health Awareness for More Accurate Failure Detection",
// Dadgar, Phillips, Currey, 2018, are there: probes that slow down while they fail, nacks,
// suspicions that confirmations shorten, and pings that tell a suspect.
package swim
