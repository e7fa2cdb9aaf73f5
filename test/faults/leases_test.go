package faults

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader"
)

var onlyLeases = flag.Bool("leases", false, "let the members hold leases with all seeds; by default they do with one in four")

// leaseNames are the leases for which every process stands.
var leaseNames = []string{"job", "backup"}

// The documented times of leases.
const (
	leaseTTL     = 5 * time.Second
	electionTime = 2 * time.Second
)

// A tenure is one holder's use of a lease.
type tenure struct {
	holder *process
	lease  *leader.Lease
	resign func()
}

// A leaseModel sees every holder. The tests of the module leader have the faults of voters' disks
// and clocks; these leases instead share their nodes with maps, messages and tags.
type leaseModel struct {
	voters    int
	listed    []string // nil if any member may vote
	isFounded bool
	hasWiped  bool // a member has lost its directory since the cluster has last settled

	mu     sync.Mutex
	latest map[string]*tenure
}

// drawLeases gives the hosts their directories, and returns the model. It returns nil for a run
// without leases.
func (c *cluster) drawLeases(r *rand.Rand) *leaseModel {
	isWanted, isListed := r.IntN(4) == 0 || *onlyLeases, r.IntN(2) == 0
	if !isWanted || c.isSlow() { // Raft would tick through all the days of a slow cluster.
		return nil
	}
	m := &leaseModel{voters: 3, isFounded: isListed, latest: map[string]*tenure{}}
	candidates := c.hosts
	if !c.hasStreams() { // A voter that has fallen behind needs a stream to catch up.
		candidates = c.hosts[:1]
	}
	if len(candidates) < m.voters {
		m.voters = 1
	}
	for i, h := range candidates {
		h.leaseDir = c.t.TempDir()
		if isListed && i < m.voters {
			m.listed = append(m.listed, h.name)
		}
	}
	c.note("", "leases with %d voters, listed: %v", m.voters, m.listed)
	return m
}

// begin checks a new tenure against the previous one. An earlier one cannot become valid again.
func (m *leaseModel) begin(name string, next *tenure) *violation {
	m.mu.Lock()
	defer m.mu.Unlock()
	previous := m.latest[name]
	m.latest[name] = next
	switch {
	case previous == nil:
		return nil
	case previous.lease.Valid():
		return violated(name, "%v and %v both hold the lease", previous.holder, next.holder)
	case next.lease.Token() <= previous.lease.Token():
		return violated(name, "the token goes from %d to %d", previous.lease.Token(), next.lease.Token())
	}
	return nil
}

// valid returns the present tenure of a lease, or nil.
func (m *leaseModel) valid(name string) *tenure {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.latest[name]; t != nil && t.lease.Valid() {
		return t
	}
	return nil
}

// startGroup lets a new process stand for all leases until it ends.
func (c *cluster) startGroup(p *process) {
	if c.leases == nil {
		return
	}
	var err error
	p.group, err = leader.Start(p.Node, leader.Config{Dir: p.host.leaseDir, Voters: c.leases.listed})
	c.must(err)
	for _, name := range leaseNames {
		go c.contend(p, name)
	}
}

func (c *cluster) contend(p *process, name string) {
	for {
		err := p.group.Lead(context.WithoutCancel(c.t.Context()), name, func(ctx context.Context, lease *leader.Lease) error {
			ctx, resign := context.WithCancel(ctx)
			defer resign()
			c.note(name, "%v holds the lease with the token %d", p, lease.Token())
			c.require(c.leases.begin(name, &tenure{p, lease, resign}))
			<-ctx.Done()
			return nil
		})
		c.note(name, "%v Lead: %v", p, err)
		switch {
		case errors.Is(err, selkie.ErrClosed):
			return
		case err != nil && !errors.Is(err, leader.ErrLost):
			c.fail(name, "%v cannot stand for the lease: %v", p, err)
		case err != nil && c.isCalm.Load() && !c.maySuspect.Load():
			c.fail(name, "%v loses the lease without a fault", p)
		}
		sleep(time.Second)
	}
}

// closeGroup releases the leases of a process. If its node is closed already, it only waits for the
// group to end.
func (c *cluster) closeGroup(p *process) {
	if p.group == nil {
		return
	}
	err := p.group.Close(context.WithoutCancel(c.t.Context()))
	if err != nil {
		c.fail("", "%v cannot close its group: %v", p, err)
	}
}

// wipeVote empties the directory of a stopped host, if the group is certain to survive that.
func (c *cluster) wipeVote(h *host) {
	if c.leases == nil || c.leases.voters == 1 || c.leases.hasWiped {
		return
	}
	c.note("", "%s loses its vote", h.name)
	h.leaseDir, c.leases.hasWiped = c.t.TempDir(), true
}

// settleLeases founds the group if that is needed, and waits until it is whole and every lease has
// a holder.
func (c *cluster) settleLeases() {
	if c.leases == nil {
		return
	}
	if !c.leases.isFounded {
		var voters []selkie.ID
		for _, p := range c.running()[:c.leases.voters] {
			voters = append(voters, p.Self().ID)
		}
		c.must(c.hosts[0].process.group.Found(c.t.Context(), false, voters...))
		c.leases.isFounded = true
	}
	c.eventually(60, c.checkLeases)
	c.leases.hasWiped = false
}

// checkLeases checks that no member reports a problem, and that the status names the true holders.
func (c *cluster) checkLeases() *violation {
	for _, p := range c.running() {
		if problems := p.group.Problems(); len(problems) > 0 {
			return violated("", "%v reports %v", p, problems)
		}
	}
	p := c.anyProcess()
	status, err := p.group.Status(c.t.Context())
	isMissing := func(v leader.Voter) bool { return !v.Reachable }
	if err != nil || len(status.Voters) != c.leases.voters || slices.ContainsFunc(status.Voters, isMissing) {
		return violated("", "%v has the voters %+v, want %d reachable ones: %v", p, status.Voters, c.leases.voters, err)
	}
	for _, name := range leaseNames {
		t := c.leases.valid(name)
		if t == nil {
			return violated(name, "nobody holds the lease")
		}
		isTrue := func(h leader.Holder) bool {
			return h.Lease == name && h.Member == t.holder.host.name && h.Token == t.lease.Token()
		}
		if !slices.ContainsFunc(status.Holders, isTrue) {
			return violated(name, "%v holds the lease, but %v lists %+v", t.holder, p, status.Holders)
		}
	}
	return nil
}

// resignLease ends a tenure amid whatever faults there are.
func (c *cluster) resignLease() {
	if c.leases == nil {
		return
	}
	name := pick(c.rand, leaseNames...)
	if t := c.leases.valid(name); t != nil {
		c.note(name, "%v resigns", t.holder)
		t.resign()
	}
}

// replaceHolder checks that a lease passes on in the documented time, while the members write and
// broadcast.
func (c *cluster) replaceHolder() {
	if c.leases == nil {
		return
	}
	c.settle()
	name := pick(c.rand, leaseNames...)
	old := c.leases.valid(name)
	end, most := func(*process) { old.resign() }, time.Second
	if c.mayStop(old.holder) && (c.leases.voters > 1 || !old.holder.group.Stats().Voter) {
		switch c.rand.IntN(4) {
		case 0:
			end, most = c.leave, time.Second+electionTime
		case 1:
			end, most = c.crash, time.Second+electionTime+leaseTTL
		case 2:
			end, most = c.cutOff, time.Second+electionTime+leaseTTL
		}
	}
	c.note(name, "%v is to be replaced within %v", old.holder, most)
	c.writeBurst()
	c.someBroadcasts()
	end(old.holder)
	c.eventually(int(most/c.period), func() *violation {
		if next := c.leases.valid(name); next == nil || next == old {
			return violated(name, "%v has no successor after %v", old.holder, most)
		}
		return nil
	})
}
