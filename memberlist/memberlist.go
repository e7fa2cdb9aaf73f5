package memberlist

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A Memberlist is one member of a cluster. All its methods are safe for concurrent use, also from delegates.
type Memberlist struct {
	config *Config
	log    *logger

	notifier    notifier
	admissions  worker        // calls the AliveDelegate for gossip
	aliveTurn   chan struct{} // is full while the AliveDelegate runs
	ackPayloads worker        // calls the PingDelegate
	errands     group         // pings over streams, indirect pings for unknown members, and claims of names
	repairs     group
	merges      group        // incoming push/pulls
	updates     group        // calls of NodeMeta
	undelivered atomic.Int64 // see maxUndelivered
	hasClaimed  atomic.Bool  // see claimName
	isFinishing atomic.Bool  // see finishBroadcasts
	outbox      outbox
	goodbyes    *writes
	warnings    warnings

	ctx      context.Context // ends with Shutdown
	shutdown func() error

	// mu guards the fields below. Nothing that may block runs under it: no delegate,
	// log or stream.
	mu       sync.Mutex
	bridge   *bridge
	network  network
	timer    *time.Timer                     // for the next event of the core
	acks     map[uint32]chan struct{}        // that Ping waits for
	metas    struct{ asked, applied uint64 } // counts the calls of NodeMeta, so that the latest wins
	updating map[*writes]bool                // of our alive message, for each UpdateNode that waits
}

var errShutDown = errors.New("memberlist is shut down")

// Create starts a member that listens and knows no other. It completes conf with the port that it chose
// and with the keyring. Do not change conf afterwards, but for setting its Delegate before the member joins.
func Create(conf *Config) (*Memberlist, error) {
	if err := conf.prepare(); err != nil {
		return nil, err
	}
	m := &Memberlist{
		config: conf, log: newLogger(conf), notifier: notifier{config: conf, active: map[string]*Node{}},
		errands: make(group, maxStreams), repairs: make(group, 2), acks: map[uint32]chan struct{}{},
		merges: make(group, maxStreams), updates: make(group, maxStreams), goodbyes: newWrites(), updating: map[*writes]bool{},
		aliveTurn: make(chan struct{}, 1),
	}
	m.network = network{config: conf, transport: conf.Transport, log: m.log}
	m.outbox = outbox{network: &m.network, writing: map[lane]int{}, postponed: map[lane][]func(){}}
	if conf.Transport == nil {
		t, err := NewNetTransport(&NetTransportConfig{[]string{conf.BindAddr}, conf.BindPort, m.log.out, conf.MetricLabels})
		if err != nil {
			return nil, fmt.Errorf("could not set up network transport: %w", err)
		}
		if m.network.transport = t; conf.BindPort == 0 {
			conf.BindPort, conf.AdvertisePort = t.GetAutoBindPort(), t.GetAutoBindPort()
		}
	}
	if err := m.makeBridge(); err != nil {
		return nil, errors.Join(err, m.network.transport.Shutdown())
	}
	m.notifier.local = m.bridge.self.local
	m.start()
	return m, nil
}

func (m *Memberlist) makeBridge() error {
	ip, port, err := m.network.transport.FinalAdvertiseAddr(m.config.AdvertiseAddr, m.config.AdvertisePort)
	if err != nil {
		return fmt.Errorf("failed to get final advertise address: %w", err)
	}
	m.warnIfPublic(ip)
	own := &mlwire.Member{Name: m.config.Name, Addr: ip, Port: uint16(port), Vsn: m.config.BuildVsnArray(), Incarnation: 1}
	if d := m.config.Delegate; d != nil {
		own.Meta = d.NodeMeta(MetaMaxSize)
	}
	if err := checkMeta(own.Meta); err != nil {
		return err
	}
	if isWelcome, _ := m.isWelcome(context.Background(), own, 0); !isWelcome { // There is no other call to wait for.
		own.State = int(StateLeft)
	}
	began := time.Now()
	clock := func() swim.Instant { return 1 + swim.Instant(time.Since(began)) }
	m.bridge, err = newBridge(m.config, own, m, m.log, clock, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
	return err
}

func (m *Memberlist) start() {
	ctx, cancel := context.WithCancelCause(context.Background())
	closed := make(chan struct{})
	m.ctx, m.shutdown = ctx, sync.OnceValue(func() error {
		defer close(closed)
		cancel(errShutDown)
		return m.stop()
	})
	m.timer = time.NewTimer(day)
	go m.runTimers()
	m.step(m.steerGossip)
	m.step(m.bridge.begin)
	m.notifier.events.wait(ctx)
	go m.receiveDatagrams(closed)
	go m.acceptStreams(closed)
	go m.every(m.pushPullInterval, m.pushPullWithAny)
	go m.runBroadcasts()
	go m.every(func() time.Duration { return m.config.QueueCheckInterval }, m.reportGauges)
}

// runTimers runs the events of the core until Shutdown. A goroutine for each would have to grow its stack each time.
func (m *Memberlist) runTimers() {
	for run := m.bridge.runTimers; ; {
		select {
		case <-m.ctx.Done():
			return
		case <-m.timer.C:
			m.step(run)
		}
	}
}

// step runs an input of the bridge, and reports false if the member is shut down.
func (m *Memberlist) step(input func()) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return false
	}
	input()
	m.timer.Reset(min(m.bridge.wake(), day))
	return true
}

// every calls a task until Shutdown, or never if its interval is 0. Members that start together get out
// of step.
func (m *Memberlist) every(interval func() time.Duration, task func()) {
	first := interval()
	if first <= 0 {
		return
	}
	for timer := time.NewTimer(first + rand.N(first)); ; {
		select {
		case <-m.ctx.Done():
			return
		case <-timer.C:
			began := time.Now()
			task()
			timer.Reset(interval() - time.Since(began))
		}
	}
}

// Members returns the members that are alive or suspect, and this one until it leaves. Do not change the
// nodes of other members.
func (m *Memberlist) Members() []*Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.bridge
	nodes := make([]*Node, 0, 1+b.core.NumActive())
	if b.self.isActive() {
		nodes = append(nodes, b.self.local.node)
	}
	for _, p := range b.peers.allActive() {
		nodes = append(nodes, p.node)
	}
	return nodes
}

// NumMembers returns the length of [Memberlist.Members].
func (m *Memberlist) NumMembers() (alive int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bridge.self.isActive() {
		alive = 1
	}
	return alive + m.bridge.core.NumActive()
}

// nextInTurn returns up to n other members.
func (m *Memberlist) nextInTurn(n int) []target {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bridge.peers.nextInTurn(n)
}

// LocalNode returns this member. It is always the same node, also in [Memberlist.Members] and in events.
//
// The program may set its Meta to at most [MetaMaxSize] bytes. That is announced with the next push/pull, such as
// that of a Join, or earlier. [Memberlist.UpdateNode] writes the result of [Delegate.NodeMeta] there. As with
// hashicorp/memberlist, no lock guards the field: set it before the member joins, and do not read it while
// UpdateNode runs on another goroutine, except in an [EventDelegate] or a [ConflictDelegate].
func (m *Memberlist) LocalNode() *Node {
	m.mu.Lock() // This orders the caller's write of Meta after our earlier reads.
	defer m.mu.Unlock()
	return m.bridge.self.local.node
}

// GetHealthScore returns Lifeguard's local health multiplier: 0 if probes are answered in time, and
// always below AwarenessMaxMultiplier.
func (m *Memberlist) GetHealthScore() int { return m.stats().Health }

func (m *Memberlist) stats() swim.Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bridge.core.Stats()
}

// ProtocolVersion returns the version that this member speaks.
func (m *Memberlist) ProtocolVersion() uint8 { return m.config.ProtocolVersion }

// within returns a context that ends with Shutdown, or after a timeout that is not 0.
func (m *Memberlist) within(timeout time.Duration, what string) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(m.ctx)
	}
	return context.WithTimeoutCause(m.ctx, timeout, fmt.Errorf("timeout waiting for %s broadcast", what))
}

// Shutdown stops the member and its transport. Without [Memberlist.Leave] others find it dead. It waits
// for no delegate, and drops the calls that are queued. It may be called again.
func (m *Memberlist) Shutdown() error { return m.shutdown() }

func (m *Memberlist) stop() error {
	m.mu.Lock()
	m.timer.Stop()
	m.mu.Unlock()
	m.outbox.turns.stop()
	m.notifier.stop()
	m.admissions.stop()
	m.ackPayloads.stop()
	m.log.ahead(blockedAfter)()
	m.log.stop()
	return m.network.transport.Shutdown()
}
