package tree

import (
	"maps"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// This file chooses the head of each task: the member that forwards it. All its functions require
// Relay.mu to be held.

// begin splits a task that this node must forward among its neighbours in the tree, and sends the
// same job to otherZones.
func (r *Relay) begin(view *View, ours task, otherZones []*ring) {
	if len(r.links) > 0 && view != r.reviewed { // Otherwise the job would overtake jobs that wait for a failed head.
		r.reviewAll(view)
	}
	j := ours.job
	r.load.add(len(j.parcels))
	j.open++
	r.passOn(ours)
	for _, zone := range otherZones {
		r.enter(j, zone, view.nodes[view.self].position)
	}
	j.release()
}

// enter hands a job to one member of another zone, which is responsible for that whole zone. It is
// the first suitable one after our own position, so that different writers enter the zone through
// different members.
func (r *Relay) enter(j *job, zone *ring, self position) {
	size := len(zone.nodes)
	first, _ := zone.search(self)
	headedBy := func(i int) task { return task{j, zone, span{i % size, size}, i % size, time.Now()} }
	for i := first; i < first+size; i++ {
		if t := headedBy(i); r.maySend(t) {
			r.enqueue(t)
			return
		}
	}
	r.bypass(headedBy(first))
}

// passOn does what the head of a task would do for the other members of its span.
func (r *Relay) passOn(t task) {
	for head, part := range t.ring.divide(t.span, t.head) {
		switch next := t.part(part, head); {
		case !t.ring.contains(part, head):
			r.passOn(next)
		case r.maySend(next):
			r.enqueue(next)
		default:
			r.bypass(next)
		}
	}
}

// maySend reports whether the head of a task is likely to do it.
func (r *Relay) maySend(t task) bool {
	to := &t.ring.nodes[t.head]
	return !to.isSuspect && !t.since.Before(r.avoided[to.id])
}

// bypass splits a task, so that its head gets only its own copy and we serve the members behind the
// head.
func (r *Relay) bypass(t task) {
	r.enqueue(task{t.job, t.ring, span{t.head, 1}, t.head, t.since})
	r.passOn(t)
}

// avoid stops using a member as a relay for a while. It reports false if too many members are
// already avoided.
func (r *Relay) avoid(id swim.ID) bool {
	now := time.Now()
	maps.DeleteFunc(r.avoided, func(_ swim.ID, until time.Time) bool { return now.After(until) })
	if _, isAvoided := r.avoided[id]; !isAvoided && len(r.avoided) >= maxAvoided {
		return false
	}
	if r.avoided == nil {
		r.avoided = make(map[swim.ID]time.Time)
	}
	r.avoided[id] = now.Add(10 * r.patience)
	return true
}
