package services

import (
	"cmp"
	"maps"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file has what the announcer says about the instances that wait for a lease.

// A standbyMark is a fact about a standby. Most are reasons to announce it, because it is otherwise
// left out. A mark brings it no calls.
type standbyMark uint8

const (
	isReady      standbyMark = iota // The standby could replace a failing holder.
	isReadyIfUp                     // If its server listens, it could replace an unreachable one.
	hasOwnLabels                    // The standby has a label that the holder lacks.
	lacksLabels                     // The holder has a label that the standby lacks.
	isSuited                        // The standby has the holder's labels, and another lacks them.
	hasJustHeld                     // The standby has lost the lease lately, so its job may be crashing.
)

type markKey struct {
	instance instanceKey
	mark     standbyMark
}

// replaceMarked replaces the instances to which one waiting request gives a mark.
func (a *announcer) replaceMarked(mark standbyMark, before, after []selkie.Service) {
	if slices.Equal(before, after) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range after {
		a.marks[markKey{keyOf(s), mark}]++
	}
	for _, s := range before {
		a.marks[markKey{keyOf(s), mark}]--
	}
	maps.DeleteFunc(a.marks, func(_ markKey, count int) bool { return count == 0 })
	a.publishWhatFits()
	chans.Signal(a.changed)
}

// hasMark reports whether some waiting request gives a mark to an instance.
func (a *announcer) hasMark(s selkie.Service, mark standbyMark) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.marks[markKey{keyOf(s), mark}] > 0
}

// onlyMarked returns the marked instances that no source has, because only a request names them.
// The mutex is held.
func (a *announcer) onlyMarked() (found []selkie.Service) {
	for marked := range a.marks {
		isSame := func(s selkie.Service) bool { return keyOf(s) == marked.instance }
		needsNoSource := marked.mark == isReadyIfUp || marked.mark == lacksLabels
		if needsNoSource && !slices.ContainsFunc(slices.Concat(a.sources[:]...), isSame) {
			found = append(found, selkie.Service{Name: marked.instance.name, Addr: marked.instance.addr})
		}
	}
	return found
}

// standbyStatus returns the failure with which an instance is announced while it lacks its lease,
// or "" if it has nothing to say. The mutex is held.
func (a *announcer) standbyStatus(s selkie.Service) string {
	key := keyOf(s)
	readiness := a.readiness(s)
	failure := cmp.Or(s.Failure, a.unreachable[key])
	// The option failover promises that an instance gets no calls, even if the file is lost.
	isReplica := a.followers[key] && a.bindings[key] == unbound && a.standbys.isReplica(s)
	switch {
	case isReplica && failure == "":
		return servicetag.WithReplicaMark(cmp.Or(readiness, servicetag.IdleStandby))
	case readiness != "":
		return readiness
	case isReplica:
		return failure
	case a.marks[markKey{key, hasOwnLabels}] > 0:
		return servicetag.WaitingStandby
	case a.marks[markKey{key, lacksLabels}] > 0:
		return servicetag.IdleStandby
	}
	return ""
}

// readiness returns the failure with which a standby offers to take over, or "". The mutex is held.
func (a *announcer) readiness(s selkie.Service) string {
	switch key := keyOf(s); {
	case a.marks[markKey{key, isReady}] > 0 && a.unreachable[key] == "":
		return servicetag.ReadyStandby
	case a.marks[markKey{key, isReadyIfUp}] > 0 && a.listening[key] && s.Failure == "":
		return servicetag.ListeningStandby
	case a.marks[markKey{key, isSuited}] > 0 && a.unreachable[key] == "":
		return servicetag.SuitedStandby
	}
	return ""
}

// remember saves the labels of the configured or registered instances that a claim names, and
// announces those that have become replicas, or have ceased to be.
func (a *announcer) remember(claimed []selkie.Service, step leaseStep) {
	own := a.ownAmong(claimed)
	if len(own) == 0 {
		return
	}
	a.standbys.remember(own, step)
	if step == requested && slices.ContainsFunc(own, func(s selkie.Service) bool { return hasLabel(s, servicetag.ReadLabel) }) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.publishWhatFits()
	}
}
