package memberlist

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// An identity is a name with a generation, called life. The wire has no generations,
// so each member counts them locally. A new one begins when a name returns in a way
// that the core would refuse.
type identity struct {
	name string
	life uint64
}

func (id identity) Addr() string                   { return id.name }
func (id identity) Supersedes(older identity) bool { return id.life > older.life }
func (id identity) Renew() (identity, bool)        { return id, false } // on this wire everything can be refuted

type (
	update = swim.Update[identity]
	header = swim.Header[identity]
)

// A host does the IO for a [bridge]. No method may block or call the bridge.
type host interface {
	send(to target, content []byte)
	// isBehind reports whether gossip waits for the transport.
	isBehind() bool
	// probing reports whether the transport is writing a ping or an answer, and how long the last one took.
	probing() (isBusy bool, took time.Duration)
	notify(kind NodeEventType, node *Node)
	conflict(existing, other *Node)
	pinged(node *Node, roundTrip time.Duration, payload []byte)
	// dial pings a member over a stream, and calls handleDial and handleStreamAck.
	dial(id identity, to target)
	// rejoin is a push/pull that counts as a join, so that the MergeDelegate is asked.
	rejoin(to target)
	// repair is a push/pull with a member, unless it is alive again in a moment.
	repair(to target)
	// catchUp exchanges lists with any member.
	catchUp()
	// verify calls handleAlive with the latest state of the process of a claim, if that is there and of our cluster.
	// It also gets the last incarnation of the member that had the name.
	verify(claim *mlwire.Member, last uint32)
}

// A bridge runs a core on memberlist's wire. Like the core it does no IO, and is not
// safe for concurrent use. merge.go handles updates, self.go updates about this
// member, and probe.go pings and acks. codec.go translates the packets of the core.
type bridge struct {
	config *Config
	host   host
	log    *logger
	core   *swim.Core[identity, string]
	out    *swim.Outbox[identity]
	codec  codec

	longestPause time.Duration // of the core, unless that is turned off

	self  self
	peers peers
	pings pings
	tasks []task // the earliest first

	holdsGossip bool         // no round begins, see holdGossip
	slowAck     swim.Instant // when the last came; 0 if that is long ago, see noteLag

	isCatchUpDue bool
	hasCaughtUp  bool // or is about to, since the last Join
	readings     readings
}

func newBridge(c *Config, own *mlwire.Member, h host, log *logger, clock func() swim.Instant, rnd *rand.Rand) (b *bridge, err error) {
	b = &bridge{config: c, host: h, log: log, out: swim.NewOutbox[identity](clock)}
	b.self = self{peer: peer{id: identity{name: own.Name}}, local: newLocalNode(nodeOf(own)), left: make(chan struct{})}
	b.self.describe(own)
	b.peers.byName = map[string]*peer{}
	b.pings.last = rnd.Uint32N(1 << 15) // acks for an earlier process at this address should not count
	protocol := c.protocol()
	b.longestPause = protocol.LongestPause
	b.codec = codec{self: &b.self, peers: &b.peers, pings: &b.pings, clock: clock, pacer: &pacer{
		host: h, pings: &b.pings, clock: clock, health: &b.readings.health,
		period: protocol.Period, roundTrip: protocol.RoundTrip, round: c.broadcastInterval(),
	}}
	b.core, err = swim.New(b.self.id, protocol, &b.codec, rnd)
	return b, err
}

// runTimers hands the core the events that are due.
func (b *bridge) runTimers() {
	for event := range b.out.Due() {
		if event.Kind == swim.TimerGossip && !b.holdsGossip {
			b.holdGossip()
		}
		b.core.HandleTimer(event, b.out)
		if id, isUnanswered := b.core.Probing(); event.Kind == swim.TimerIndirect && isUnanswered && b.slowAck != 0 {
			b.out.Dials = append(b.out.Dials, id) // the core does not, see noteLag
		}
		b.flush()
	}
	b.runTasks()
}

// holdGossip stops the rounds of gossip until the transport has taken the last one. Updates then keep their
// transmissions, and the next round has the latest of them.
func (b *bridge) holdGossip() {
	holds := b.self.isActive() && b.host.isBehind()
	if holds {
		b.after(max(b.config.GossipInterval/2, time.Millisecond), b.holdGossip)
	}
	if holds != b.holdsGossip {
		b.holdsGossip = holds
		b.fitSettings()
		b.flush()
	}
}

// apply merges a record that confirms no suspicion.
func (b *bridge) apply(u update, gossip bool) {
	b.core.Apply(slices.Values([]update{u}), gossip, b.out)
	b.flush()
}

// flush empties the outbox of the core. It follows each input.
func (b *bridge) flush() {
	b.observe()
	isResized := slices.ContainsFunc(b.out.Notifications, func(n swim.Notification[identity]) bool {
		return n.Kind == swim.NotifyUp || n.Kind == swim.NotifyDown
	})
	if isResized {
		b.fitSettings()
	}
	for i := range b.out.Notifications {
		b.handleNotification(&b.out.Notifications[i])
	}
	for _, packet := range b.out.Packets {
		if len(packet.Data) > 0 {
			b.host.send(b.peers.byName[packet.To.name].target, packet.Data)
		}
	}
	for _, id := range b.out.Dials {
		b.host.dial(id, b.peers.byName[id.name].target)
	}
	b.out.Reset()
}

func (b *bridge) handleNotification(n *swim.Notification[identity]) {
	switch p := b.peers.byName[n.Member.ID.name]; n.Kind {
	case swim.NotifyUp:
		b.peers.setState(p, StateAlive, b.out.Now())
		b.host.notify(NodeJoin, p.node)
	case swim.NotifySuspect:
		p.since, p.wantedConfirmations = b.out.Now(), b.core.Config().Confirmations
		count(b.config.MetricLabels, 1, "msg", "suspect")
		if !n.Cause.Gossiped {
			b.log.printf("INFO", "Suspect %q has failed, no acks received", p.Name)
		}
	case swim.NotifyDown:
		b.peers.setState(p, NodeStateType(n.Member.State), b.out.Now())
		count(b.config.MetricLabels, 1, "msg", "dead")
		if n.Member.State == swim.Down {
			p.isLoneVerdict = n.Cause.Confirmed == 0 && n.Cause.Proof != swim.ProofRefused
			b.log.printf("INFO", "Marking %q as failed (accused by %q and %d more, %v)", p.Name, n.Cause.Accuser.name, n.Cause.Confirmed, n.Cause.Proof)
		}
		b.host.notify(NodeLeave, p.node)
		b.awaitName(p)
	case swim.NotifyIdle:
		b.self.release()
	case swim.NotifyDefunct:
		close(b.self.left)
	}
}

// find returns a member that the core knows, and its state, or nil.
func (b *bridge) find(name string) (*peer, swim.State) {
	known, ok := b.core.Member(name)
	if !ok {
		return nil, swim.Left
	}
	return b.peers.byName[name], known.State
}

// isForgotten reports whether members that run the original have forgotten a member.
// The core remembers the dead for a day, to find them again after a partition.
func (b *bridge) isForgotten(p *peer) bool {
	return !p.isActive() && b.out.Now().Sub(p.since) > b.config.GossipToTheDeadTime
}

// listToSend returns the members for a push/pull, with the metadata that the program has written to the local node.
func (b *bridge) listToSend() []mlwire.Member {
	b.announceWrittenMeta()
	return b.list()
}

// list returns this member, and the others that are not forgotten.
func (b *bridge) list() []mlwire.Member {
	list := append(make([]mlwire.Member, 0, 1+b.core.NumActive()), b.self.Member)
	for known := range b.core.Known() {
		if p := b.peers.byName[known.ID.name]; !b.isForgotten(p) {
			list = append(list, p.Member)
			list[len(list)-1].State = int(known.State)
		}
	}
	return list
}
