package selkie

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/swim"
)

// readiness has the rule of [Node.Ready]. The other parts supply facts, and it decides whether the node has
// joined a cluster, may start one, or has to wait. Its methods run on the loop, except those of [joining].
type readiness struct {
	*env
	core        activeRecords
	wire        Wire
	problems    *problems
	connections *connections
	paths       *paths
	maps        *sharedMaps
	discovery   *discovery
	members     *memberSync
	isAbsent    func(ID) bool // a member is known only from a state that was saved after a leave

	// seedsHadTime says that a member was heard, or that the seeds had their time to answer. It stays true.
	seedsHadTime bool
	seedsDue     swim.Instant // when that time is over
	// isReachable says that the node has passed the check of its advertised address, or had nobody to try it.
	// It stays true until the node joins another cluster.
	isReachable bool
	// As of the last call of advance, isDecided says that the node has joined or started a cluster, and
	// hasWaited that firstWaitEnds has passed.
	isDecided, hasWaited bool
	waiters              chan struct{} // closed when the node is ready; nil if nobody has waited since
}

// check returns why the node is not ready, or nil.
func (r *readiness) check() error {
	r.advance()
	if err := r.obstacle(); err != nil {
		return fmt.Errorf("selkie: not ready: %w", err)
	}
	return nil
}

// obstacle returns the first condition of readiness that does not hold.
func (r *readiness) obstacle() error {
	self := r.core.Self()
	if !self.State.Active() {
		return fmt.Errorf("this member is %v", self.State)
	}
	if why := r.connections.status().Unusable; why != "" {
		return errors.New(why)
	}
	for _, p := range r.problems.list(time.Now()) {
		if p.Kind == ProblemIsolated || p.Kind == ProblemUnreachable {
			return errors.New(p.Text)
		}
	}
	if !r.maps.IsComplete() {
		return r.whyNoMaps()
	}
	if err := r.members.obstacle(); err != nil {
		return err
	}
	if !r.isReachable {
		return fmt.Errorf("no member has reached the advertised address %v yet", self.ID.Addr())
	}
	return nil
}

// whyNoMaps returns why the node has neither copied the maps of a cluster nor started a new one.
func (r *readiness) whyNoMaps() error {
	const text = "the maps of the cluster have not arrived yet"
	d := r.discovery
	if d.isStrict {
		if doubts := d.doubts(); !doubts.IsEmpty() {
			return errors.New(d.explainDoubts(doubts))
		}
	} else if !r.seedsHadTime {
		return fmt.Errorf("no seed has answered yet: %s", d.explain(d.status()))
	}
	if awaited := r.maps.Awaited(); awaited != (ID{}) {
		return fmt.Errorf("%s, and the member at %v is still looking for them too", text, awaited.Addr())
	}
	return errors.New(text)
}

// advance draws the conclusions from what the other parts know by now.
func (r *readiness) advance() {
	d, now := r.discovery, r.clock()
	r.followSeeds()
	if r.isAlone(now) && r.mayStartCluster() {
		r.startCluster()
	}
	r.members.run(now)
	isDecided, hasWaited := r.maps.IsComplete(), now >= firstWaitEnds
	if isDecided != r.isDecided || hasWaited != r.hasWaited {
		r.isDecided, r.hasWaited = isDecided, hasWaited
		d.checkSeeds()
	}
	r.isReachable = r.isReachable || r.isDecided && (!d.heard || r.paths.isKnown())
}

// startCluster ends the wait of a node that is alone.
func (r *readiness) startCluster() {
	if !r.maps.IsComplete() {
		if source := r.maps.LostSource(func(id ID) bool { return !isActive(r.core, id) }); source != (ID{}) {
			r.log.Warn("the maps may be incomplete, because the only other member left while they were copied", "member", source.Addr())
		}
	}
	r.maps.SetAlone()
	r.members.skip()
}

// isAlone reports whether there is no member to copy the maps from. The members of a saved state have as long
// to answer as seeds. Members on a foreign wire have no maps.
func (r *readiness) isAlone(now swim.Instant) bool {
	isAlone, hasWaited := r.core.NumActive() == 0, now >= firstWaitEnds
	switch {
	case r.wire.Foreign():
		return true
	case !r.discovery.heard:
		return isAlone || hasWaited
	}
	// A member that rejects our generation is heard before it is active.
	return isAlone && hasWaited && r.maps.LostSource(func(id ID) bool { return isDown(r.core, id) }) == ID{}
}

// firstWaitEnds is the time on the node's clock until which the members of a saved state may answer.
const firstWaitEnds = clockStart + swim.Instant(seedset.Timeout)

// mayStartCluster reports whether the seeds allow a node that is alone to conclude that there is no cluster.
func (r *readiness) mayStartCluster() bool {
	d := r.discovery
	if d.isStrict {
		return r.maps.IsComplete() || d.heard && r.wire.Foreign() || d.doubts().IsEmpty()
	}
	return r.seedsHadTime
}

// followSeeds notes when the seeds have had their time.
func (r *readiness) followSeeds() {
	d := r.discovery
	r.seedsDue = never
	r.seedsHadTime = r.seedsHadTime || d.heard
	if r.seedsHadTime || d.isStrict {
		return
	}
	status := d.status()
	r.seedsHadTime = !status.IsWaiting && !status.IsRunning && !status.IsOutOfReach
	if status.IsWaiting {
		r.seedsDue = status.Until
	}
}

// run advances, and wakes the callers of [Node.WaitReady] if the node is ready.
func (r *readiness) run() {
	r.advance()
	if r.waiters != nil && r.isDecided && r.obstacle() == nil {
		close(r.waiters)
		r.waiters = nil
	}
}

// due returns when time alone may change the result of run.
func (r *readiness) due() swim.Instant {
	due := min(r.seedsDue, r.members.due())
	if !r.isDecided && !r.hasWaited {
		return min(due, firstWaitEnds)
	}
	return due
}

// whenReady returns a channel that run closes as soon as the node is ready.
func (r *readiness) whenReady() <-chan struct{} {
	if r.waiters == nil {
		r.waiters = make(chan struct{})
	}
	return r.waiters
}

// restart makes the node unready until it has the members and the maps of the cluster that it is joining.
func (r *readiness) restart() {
	r.maps.SetIncomplete()
	r.members.restart()
	r.isReachable = false
}

// isSearching reports whether the seeds may still lead to a member that has the maps. While that holds for
// a node in a group of new ones, the group does not start a cluster.
func (r *readiness) isSearching() (is bool) {
	d := r.discovery
	r.report(func() { is = d.isSearching() || d.isStrict && !d.doubts().IsEmpty() })
	return is
}

// withoutAbsent removes the saved members that have had their time to answer. They stay active while the node
// waits for their restart, which may in turn wait for this node to be ready.
func (r *readiness) withoutAbsent(members []ID) []ID {
	r.report(func() {
		if r.hasWaited {
			members = slices.DeleteFunc(members, r.isAbsent)
		}
	})
	return members
}

func (r *readiness) hasMembers() bool { return r.members.hasList.Load() }

func (r *readiness) noteCopy(from ID, isComplete bool) {
	r.report(func() { r.members.noteCopy(from, isComplete, r.clock()) })
}
