package faults

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/swim"
)

// A host is a machine, which outlives its processes.
type host struct {
	name       string
	addr       netip.AddrPort
	dir        string // empty without a disk
	leaseDir   string // empty if it never votes
	hasStreams bool
	// followsAddress says that its processes bind to all addresses, and advertise a subnet.
	followsAddress bool
	zone           string       // its tag; empty if it has none
	skew           atomic.Int64 // of the clock, in nanoseconds
	resources      simnet.Resources
	starts         int
	process        *process // nil while none runs
}

func (h *host) now() time.Time { return time.Now().Add(time.Duration(h.skew.Load())) }

// A process is a node from Start to Close.
type process struct {
	*selkie.Node
	name    string
	host    *host
	socket  *simnet.Socket
	machine *nodetest.Machine // nil unless it follows its address
	disk    disk
	watcher watcher
	keepers map[string]*shardKeeper // by service
	group   *leader.Group           // nil in a run without leases
	loop    *loop.Loop
	started time.Time

	tag          string
	offering     offering
	isWeightless bool
	witnessed    string // An endpoint of this service has answered since the members that are down fell silent.
	reported     map[selkie.ProblemKind]bool
	settled      int // it has seen so many of the run's writes, or what superseded them

	delay         atomic.Int64 // for each message, in nanoseconds
	stopReceiving func()       // nil while it does not receive
	wasSlow       bool         // since the cluster has last settled
	hasStopped    bool
	hasHandedOver bool // Leave returned nil
}

func (p *process) String() string { return p.name }

// sees reports whether q is an active member for p.
func (p *process) sees(q *process) bool {
	m, ok := p.Member(q.host.addr)
	return ok && m.ID == q.Self().ID && m.State.Active()
}

func (c *cluster) config(h *host, s socket) selkie.Config {
	transport, err := c.transport.over(s)
	c.must(err)
	cfg := selkie.Config{
		Name: h.name, Keys: c.keys, DataDir: h.dir, Transport: transport,
		Merge: map[string]selkie.MergeFunc{mergedMap: func(_ string, a, b []byte) []byte { return union(a, b) }},
	}
	if c.identities.isPlain && c.leases == nil { // Voters need names.
		cfg.Name = ""
	}
	if h.zone != "" {
		cfg.Tags = map[string]string{"zone": h.zone}
	}
	if !h.hasStreams {
		cfg.Transport = struct{ selkie.Transport }{s}
	}
	if c.isSlow() {
		cfg.Protocol = swim.Config{
			Period: c.period, Gossip: swim.Task{Every: c.period / 5},
			Announce: swim.Task{Every: 30 * c.period}, AnnounceDown: swim.Task{Every: 65 * c.period},
		}
	}
	cfg.Protocol.ForgetAfter = c.forgetAfter
	if h.followsAddress {
		cfg.Advertise = c.identities.anySubnet()
	}
	seeds := c.hosts[:min(len(c.hosts), mostBusy)]
	if c.identities.isPlain && h.starts == 1 {
		seeds = c.hosts[:1] // The members then have to introduce themselves to each other.
	}
	for _, other := range seeds {
		if other != h {
			cfg.Seeds = append(cfg.Seeds, other.addr.String())
		}
	}
	return cfg
}

func (c *cluster) start(h *host) *process {
	c.isCalm.Store(false)
	sleep(2 * time.Millisecond)
	h.starts++
	p := &process{name: fmt.Sprint(h.name, h.starts), host: h, started: time.Now(), reported: map[selkie.ProblemKind]bool{}}
	hooks := testhook.Hooks{Now: h.now, Write: p.disk.write, Interfaces: noInterfaces, NarrowTree: c.isRelayed && !c.isLarge()}
	hooks.Built = func(parts ...any) { p.takeParts(&c.repairs, parts) }
	var s socket
	if h.followsAddress {
		p.machine = nodetest.NewMachine(c.network.Network, h.addr)
		s, hooks.Interfaces = p.machine.ListenOnAll(), p.machine.Interfaces
		p.socket = p.machine.Socket()
	} else {
		p.socket = c.network.Host(h.addr).Listen()
		s = p.socket
	}
	ctx := testhook.With(c.t.Context(), hooks)
	elders := c.elders()
	var err error
	p.Node, err = selkie.Start(ctx, c.config(h, s))
	c.note("", "%v Start: %v", p, err)
	c.must(err)
	h.process = p
	go c.checkFirstView(ctx, p, elders)
	c.receive(p)
	p.watcher.start(ctx, p, c.history)
	c.followOwners(ctx, p)
	c.startGroup(p)
	go func() {
		for e := range p.Watch(ctx) {
			c.checkEvent(p, e)
			c.checkUnpowered(p, e)
			if e.Kind == selkie.EventDown {
				c.reportedDown.Store(e.Member.ID, true)
			}
			if e.Kind == selkie.EventDown && c.isCalm.Load() {
				c.fail("", "%v declares %v down without a fault", p, e.Member)
			}
			if e.Kind == selkie.EventDown && c.mustStayUp.Load() {
				c.fail("", "%v declares %v down, although others reach it", p, e.Member)
			}
			if e.Kind == selkie.EventSuspect && c.isCalm.Load() && !c.maySuspect.Load() {
				c.fail("", "%v suspects %v without a fault", p, e.Member)
			}
		}
	}()
	return p
}

func (c *cluster) startAll() {
	for _, i := range c.rand.Perm(len(c.hosts)) {
		if c.hosts[i].process == nil {
			c.start(c.hosts[i])
			c.wait(pick(c.rand, 0, 0, c.period/3))
		}
	}
}

func (c *cluster) receive(p *process) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var receivers sync.WaitGroup
	p.stopReceiving = func() {
		cancel()
		receivers.Wait()
		p.stopReceiving, p.wasSlow = nil, true
	}
	for _, topic := range topics {
		messages := p.Topic(topic).Receive(ctx)
		receivers.Go(func() {
			for m := range messages {
				if m.Kind == selkie.KindBroadcast {
					c.require(c.broadcasts.receive(p, topic, m.Payload))
				} else {
					c.serve(p, topic, m)
				}
				sleep(time.Duration(p.delay.Load()))
			}
		})
	}
}

// topics are those of every process. The first stands for the node itself.
var topics = []string{"", "first", "second"}

func (c *cluster) anyTopic() string { return pick(c.rand, topics...) }

// stop ends a process in any way.
func (c *cluster) stop(p *process) { pick(c.rand, c.leave, c.shutDown, c.crash)(p) }

func (c *cluster) hasPeer(p *process) bool {
	for _, q := range c.running() {
		if q != p && p.sees(q) {
			return true
		}
	}
	return false
}

func (c *cluster) leave(p *process) {
	wasCalm, hadPeer := c.isCalm.Swap(false), c.hasPeer(p)
	c.closeGroup(p)
	err := p.Leave(c.t.Context())
	c.note("", "%v Leave: %v", p, err)
	p.hasHandedOver = err == nil
	if err == nil && hadPeer {
		c.maps.handOver(p)
	}
	if err != nil && wasCalm && c.hasStreams() {
		c.fail("", "%v cannot leave a calm cluster: %v", p, err)
	}
	for _, err := range []error{p.Map(plainMap).Set("late", nil), p.Topic(c.anyTopic()).Broadcast([]byte("late"))} {
		if !errors.Is(err, swim.ErrLeft) {
			c.fail("", "a write or broadcast of %v after Leave returns %v", p, err)
		}
	}
	c.shutDown(p)
}

func (c *cluster) shutDown(p *process) {
	c.isCalm.Store(false)
	err := p.Close()
	c.note("", "%v Close: %v", p, err)
	if err == nil {
		c.maps.save(p, time.Now())
	} else if p.disk.workedFor(0) {
		c.fail("", "%v cannot save to a working disk: %v", p, err)
	}
	c.remove(p)
}

// crash cuts a process off, and tears its next write to the disk.
func (c *cluster) crash(p *process) {
	c.isCalm.Store(false)
	if p.disk.workedFor(2 * time.Second) {
		c.maps.save(p, time.Now().Add(-time.Second))
	}
	room, losesPower := c.rand.IntN(pick(c.rand, 1, 100, 5000)), c.rand.IntN(2) == 0
	c.note("", "%v crashes after %d bytes, loss of power: %v", p, room, losesPower)
	p.disk.failAfter(room)
	if losesPower {
		p.socket.Host().PowerOff()
	}
	p.socket.Kill()
	p.Close()
	c.remove(p)
}

func (c *cluster) remove(p *process) {
	c.closeGroup(p)
	p.hasStopped, p.host.process = true, nil
	c.maps.stop(p, p.hasHandedOver && !c.wasCut && c.hasPeer(p))
}
