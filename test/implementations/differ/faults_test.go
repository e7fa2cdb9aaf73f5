package differ

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// A fault is what happens to the victims of a step.
type fault string

const (
	forming      fault = "the cluster forms" // the first step of each plan
	calm         fault = "no fault"
	processCrash fault = "processes crash"
	machineCrash fault = "machines crash"
	leaving      fault = "members leave"
	restart      fault = "processes crash and restart"
	rollout      fault = "members leave and restart"
	move         fault = "processes crash and restart at other addresses"
	reuse        fault = "another cluster takes over an address"
	lossy        fault = "packets get lost"
	partition    fault = "a partition"
	pause        fault = "processes pause"
	firewall     fault = "UDP is blocked"
	brokenLink   fault = "the victims do not hear member 0"
	namesake     fault = "another cluster takes over a name and its address"
)

var faults = []fault{calm, processCrash, machineCrash, machineCrash, leaving, leaving, restart, rollout, move, reuse, lossy, partition, pause, firewall}

// variants take the place of a fault in some plans.
var variants = map[fault]fault{calm: brokenLink, reuse: namesake}

func (r *round) inflict() {
	if r.fault != forming {
		pass(r.pace.gossip) // the load is under way
	}
	switch r.fault {
	case forming:
		r.eachOf(r.survivors[1:], r.enter)
		r.expectWhole(lateJoin)
	case calm:
		pass(r.lasts)
	case processCrash, machineCrash:
		r.eachOf(r.victims, r.crash)
	case leaving:
		r.eachOf(r.victims, r.leave)
	case restart, rollout, move:
		r.eachOf(r.victims, r.replace)
		r.expectWhole(lateJoin)
	case reuse, namesake:
		r.reuseAddress(r.victims[0])
	case lossy, partition, pause, firewall, brokenLink:
		r.disturb(true)
		pass(r.lasts)
		r.disturb(false)
		r.expectWhole(lateRecovery)
	}
}

// eachOf does something with some processes at once, and waits for it.
func (r *round) eachOf(some []*process, f func(*process)) {
	var all sync.WaitGroup
	for _, p := range some {
		all.Go(func() { f(p) })
	}
	all.Wait()
}

func (r *round) enter(p *process) {
	pass(rand.N(r.pace.gossip))
	r.call(0, func() error { return p.join(r.survivors[0]) })
}

// expectWhole expects that each member knows the latest process of each other one.
func (r *round) expectWhole(late measure) {
	all := r.latest()
	for _, p := range all {
		for _, other := range without(all, p) {
			r.expect(lostMembers, late, time.Now(), func() bool {
				m, ok := p.view[other.name]
				return ok && m.process == other.meta.process
			})
		}
	}
}

func (r *round) crash(victim *process) {
	r.locked(func() { victim.isUnplugged = r.fault == machineCrash })
	if victim.stop(); r.fault == namesake {
		return // it may answer in the victim's place
	}
	for _, p := range r.survivors {
		r.expect(lostDeaths, lateDeath, time.Now(), func() bool { return !p.lists(victim.name) })
	}
}

func (r *round) depart(victim *process) {
	if r.load == broadcasts {
		last := r.word(rumour, victim, 0)
		for _, p := range r.survivors {
			r.expectAt(p, last, lostBroadcasts, lateBroadcast)
		}
		victim.broadcast(last)
	}
	r.locked(func() { victim.isLeaving = true })
	r.call(r.timeout, func() error { return victim.Leave(r.timeout) })
	victim.stop()
}

// leave ends a member and its machine. A goodbye counts as lost if it has not come three probe
// intervals later.
func (r *round) leave(victim *process) {
	for _, p := range r.survivors {
		r.expect(lostDeaths, lateGoodbye, time.Now(), func() bool { return !p.lists(victim.name) })
	}
	r.depart(victim)
	r.locked(func() { victim.isUnplugged = true })
	pass(3 * max(r.pace.probe, r.pace.gossip))
	r.locked(func() {
		for _, p := range r.survivors {
			if p.lists(victim.name) {
				r.tally[lostGoodbyes]++
			}
		}
	})
}

func (r *round) replace(victim *process) {
	host := victim.host()
	switch r.fault {
	case rollout:
		r.depart(victim)
	case move:
		host += 50
	}
	victim.stop()
	pass(r.lasts)
	r.enter(r.start(victim.index, host))
}

// reuseAddress gives the address of a crashed member to a member of another cluster.
func (r *round) reuseAddress(victim *process) {
	r.crash(victim)
	pass(r.lasts)
	name := "m101"
	if r.fault == namesake {
		name = victim.name
	}
	r.otherClusters++ // each is new: a member of an earlier one that was merged would be a former member
	strangers := []*process{r.start(101+r.otherClusters, 200+byte(r.otherClusters)), r.startAs(name, 101, victim.host())}
	strangers[1].join(strangers[0])
	pass(20 * r.pace.probe)
	r.locked(func() {
		if slices.ContainsFunc(r.survivors, func(p *process) bool { return p.lists(strangers[0].name) }) {
			r.tally[mergedClusters]++
		}
	})
	r.eachOf(strangers, (*process).stop)
}

// disturb begins or ends a fault of the network.
func (r *round) disturb(on bool) {
	r.locked(func() {
		if r.cluster.loss = 0; on && r.fault == lossy {
			r.cluster.loss = r.step.loss
		}
		for _, p := range r.victims {
			p.hasNoUDP, p.isCutOff, p.wasCutOff = on && r.fault == firewall, on && r.fault == partition, r.fault == partition
			p.wasSilent = r.fault == pause || r.fault == firewall
			if p.deafTo = nil; on && r.fault == brokenLink {
				p.deafTo = r.survivors[0]
			}
			if on && r.fault == pause {
				p.resumes, p.wasPaused = time.Now().Add(r.lasts), true
			}
		}
	})
}
