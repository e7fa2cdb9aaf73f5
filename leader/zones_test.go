package leader

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A layout describes three zones that share the voters, and have one other member each.
type layout struct {
	voters    int
	roundTrip time.Duration
	ttl       time.Duration // ttl is Config.TTL.
	remoteTTL time.Duration // remoteTTL is what the holders in other processes ask for.
}

// A job counts as stopped from when its holder has had to end the work.
type job struct {
	member    *member
	isRemote  bool
	isRunning atomic.Bool
}

// inZones runs a test in which each member has one job of Lead, and one in another process.
func inZones(t *testing.T, l layout, seed uint64, test func(*world, []*job)) {
	t.Helper()
	voters := []string{"a", "b", "c", "d", "e"}[:l.voters]
	inWorld(t, l.voters+3, voters, func(_ *testing.T, w *world) {
		w.seed(seed)
		w.setLatency(l.roundTrip / 2)
		for _, m := range w.members {
			m.cfg.TTL = l.ttl
		}
		w.open()
		time.Sleep(30 * l.roundTrip)
		var jobs []*job
		for _, m := range w.members {
			jobs = append(jobs, m.startJob(), m.startRemoteJob(l.remoteTTL))
			time.Sleep(w.between(0, l.ttl/10))
		}
		time.Sleep(w.between(4*time.Second, 5*time.Second))
		test(w, jobs)
	})
}

func (m *member) startJob() *job {
	j := &job{member: m}
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		_ = group.Lead(ctx, "local-"+m.name, func(ctx context.Context, _ *Lease) error {
			j.isRunning.Store(true)
			<-ctx.Done()
			j.isRunning.Store(false)
			return nil
		})
	})
	return j
}

// startRemoteJob renews a lease as "selkie lead" does, which stops its command a tenth of the TTL
// before the deadline.
func (m *member) startRemoteJob(ttl time.Duration) *job {
	const agentTimeout = 3 * time.Second
	j := &job{member: m, isRemote: true}
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		defer j.isRunning.Store(false)
		stopAt := time.Now().Add(time.Minute)
		for ctx.Err() == nil && time.Now().Before(stopAt) {
			sent := time.Now()
			inTime, cancel := context.WithTimeout(ctx, min(time.Until(stopAt), agentTimeout))
			grant, err := group.TryAcquireFor(inTime, "remote-"+m.name, m.name, ttl)
			cancel()
			if err == nil {
				j.isRunning.Store(true)
				stopAt = sent.Add(grant.ValidFor - ttl/10)
			}
			sleep(ctx, ttl/10-time.Since(sent), nil)
		}
	})
	return j
}

func (m *member) zone() int { return slices.Index(m.world.members, m) % 3 }

// cutZones separates the zone of Raft's leader from the first or second zone after it.
func (w *world) cutZones(distance int) {
	near := w.leader().zone()
	far := (near + distance) % 3
	w.cutPaths(func(from, to *member) bool {
		return from.zone() == near && to.zone() == far || from.zone() == far && to.zone() == near
	})
}

func (w *world) cutPaths(isCut func(from, to *member) bool) {
	w.network.Change(func(c *simnet.Conditions) {
		c.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
			return isCut(w.owner(from), w.owner(to))
		})
	})
}

func (w *world) wantRunning(jobs []*job) {
	w.t.Helper()
	for _, j := range jobs {
		what := fmt.Sprintf("the job on %s (remote: %t) is running", j.member.name, j.isRemote)
		assert.Equal(w.t, what, j.isRunning.Load(), true)
	}
}

// Rule G18.
func TestHoldersKeepTheirLeasesWhenTwoZonesAreCutApart(t *testing.T) {
	t.Parallel()
	const near, far = 2 * time.Millisecond, 100 * time.Millisecond
	layouts := []layout{
		{voters: 3, roundTrip: near, ttl: 5 * time.Second, remoteTTL: 5 * time.Second},
		{voters: 5, roundTrip: near, ttl: 3 * time.Second, remoteTTL: 3 * time.Second},
		{voters: 3, roundTrip: near, ttl: 30 * time.Second, remoteTTL: 3 * time.Second},
		{voters: 5, roundTrip: far, ttl: 5 * time.Second, remoteTTL: 5 * time.Second},
		{voters: 3, roundTrip: 3 * far, ttl: 15 * time.Second, remoteTTL: 15 * time.Second},
	}
	for _, l := range long.Pick(layouts[:1], layouts) {
		for _, distance := range []int{1, 2} {
			name := fmt.Sprintf("%d voters, %v, TTLs %v and %v, cut %d", l.voters, l.roundTrip, l.ttl, l.remoteTTL, distance)
			t.Run(name, func(t *testing.T) {
				inZones(t, l, 1, func(w *world, jobs []*job) {
					w.cutZones(distance)
					time.Sleep(l.ttl + 5*time.Second)
					w.wantRunning(jobs)
				})
			})
		}
	}
}

// Rule G18. The node looks for a relay among a few random members, which may miss the voter.
func TestHoldersKeepTheirLeasesIfOnlyOneVoterReachesBothSides(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const shortestTTL, defaultTTL = wire.MinTTL, 5 * time.Second
	for _, ttl := range []time.Duration{shortestTTL, defaultTTL} {
		t.Run(ttl.String(), func(t *testing.T) {
			inWorld(t, 24, []string{"a", "b", "c", "d", "e"}, func(_ *testing.T, w *world) {
				for _, m := range w.members {
					m.cfg.TTL = ttl
				}
				w.open()
				holders := w.members[5:13]
				var jobs []*job
				for _, m := range holders {
					jobs = append(jobs, m.startJob())
					time.Sleep(w.between(0, ttl/10))
				}
				time.Sleep(ttl)
				bridge := w.named("e") // A member that tries the voters in turn comes to this one last.
				if bridge == w.leader() {
					bridge = w.named("d")
				}
				w.cutPaths(func(from, to *member) bool {
					return from != bridge && to != bridge && slices.Contains(holders, from) != slices.Contains(holders, to)
				})
				time.Sleep(ttl)
				w.wantRunning(jobs)
			})
		})
	}
}
