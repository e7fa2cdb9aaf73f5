package swim

import (
	"math/bits"
	"time"
)

// timers decides which timer events a core needs. Each kind of event has one task that
// runs when it is due. [TimerSuspicion] has none: each suspicion has its own event.
//
// An event cannot be taken back. So the outstanding one stays in use if it comes no
// later than its task is due, and is submitted again when it comes. One that comes later
// is spare: it is used again if the task is due after it. The event in its place comes
// after half of its time at the latest. So few events are outstanding, however often a
// task is armed.
type timers struct {
	tasks   [numTimerKinds]task
	unsent  [numTimerKinds]bool // the runtime does not have the event of this task yet
	checked Instant             // when we last looked for lost events
}

// A task is something that runs by timer events.
type task struct {
	armed bool
	since Instant // when it was armed
	due   Instant // when it runs

	outstanding bool // the event below
	event
	spare     event // the latest, if there are several
	lastToken uint32
}

// An event is what a task knows of a timer event.
type event struct {
	token uint32  // an event with another token is stale
	at    Instant // when it comes
}

// arm lets a task run after a time, and not when it was due before.
func (t *timers) arm(k TimerKind, now Instant, after time.Duration) {
	task := &t.tasks[k]
	task.armed = true
	task.since, task.due = now, now.Add(after)
	if !task.outstanding || task.at < now || task.at > task.due {
		t.renewEvent(k, now)
	}
}

// armWithin lets a task run after a time, unless it runs earlier anyway.
func (t *timers) armWithin(k TimerKind, now Instant, after time.Duration) {
	if task := &t.tasks[k]; !task.armed || task.due > now.Add(after) {
		t.arm(k, now, after)
	}
}

// armEvery is arm for a task that may be [Off].
func (t *timers) armEvery(k TimerKind, now Instant, every time.Duration) {
	if every != Off {
		t.arm(k, now, every)
	}
}

// renewEvent makes sure that an event comes when a task is due, or before.
func (t *timers) renewEvent(k TimerKind, now Instant) {
	task := &t.tasks[k]
	if t.unsent[k] {
		task.at = task.due
		return
	}
	var late event
	if task.outstanding {
		late = task.event
	}
	task.outstanding = true
	if task.spare.at > now && task.spare.at <= task.due {
		task.event, task.spare = task.spare, late
		return
	}
	if late.at > task.spare.at {
		task.spare = late
	}
	task.lastToken++
	task.event = event{token: task.lastToken, at: task.due}
	if late.at > now {
		task.at = min(task.at, now.Add(late.at.Sub(now)/2))
	}
	t.unsent[k] = true
}

// disarm ends a task until it is armed again.
func (t *timers) disarm(k TimerKind) { t.tasks[k].armed = false }

func (t *timers) isArmed(k TimerKind) bool { return t.tasks[k].armed }

// due returns when a task runs, or when it was last due.
func (t *timers) due(k TimerKind) Instant { return t.tasks[k].due }

// runsBy reports whether a task will run at an instant or before.
func (t *timers) runsBy(k TimerKind, at Instant) bool {
	return t.tasks[k].armed && t.tasks[k].due <= at
}

// A firing says what to do with an event that came.
type firing uint8

const (
	firedStale firing = iota // nothing: no task waits for it
	firedEarly               // nothing: it is submitted again, for when it is due
	fired                    // its task is armed, and may be due
)

// fire takes an event that came. Rule 10.2.
func (t *timers) fire(k TimerKind, token uint32, now Instant) firing {
	if k >= numTimerKinds {
		return firedStale
	}
	task := &t.tasks[k]
	if task.outstanding && task.token == token {
		if now < task.at && task.at <= task.due {
			t.unsent[k] = true
			return firedEarly
		}
		task.outstanding = false
		if task.armed {
			return fired
		}
	}
	if task.spare.token == token {
		task.spare = event{}
	}
	return firedStale
}

// lateness returns how late the event of a task came. TimerForget waits long, so its lateness
// shows no pause.
func (t *timers) lateness(k TimerKind, now Instant) time.Duration {
	if k == TimerForget {
		return 0
	}
	return now.Sub(t.tasks[k].at)
}

// isDue reports whether a task runs now, whose event came. If it is due later by now, another
// event comes then.
func (t *timers) isDue(k TimerKind, now Instant) bool {
	task := &t.tasks[k]
	if task.due > now {
		t.renewEvent(k, now)
		return false
	}
	task.armed = false
	return true
}

// renewLost submits the events again that are overdue by a period, by two, by four and so
// on. They may have got lost. It looks once a period. Such an event keeps its token, so
// that the first of the two counts, and shows how late it is. Rule 10.2.
func (t *timers) renewLost(now Instant, period time.Duration) {
	last := t.checked
	if now.Sub(last) < period {
		return
	}
	t.checked = now
	doublings := func(late time.Duration) int { return bits.Len64(uint64(max(late, 0) / period)) }
	for k := range t.tasks {
		if task := &t.tasks[k]; task.armed && doublings(now.Sub(task.at)) > doublings(last.Sub(task.at)) {
			t.unsent[k] = true
		}
	}
}

// isLate reports whether a task is overdue by more than a limit. TimerForget does not
// count, see lateness.
func (t *timers) isLate(now Instant, limit time.Duration) bool {
	for k := range t.tasks {
		if task := &t.tasks[k]; task.armed && TimerKind(k) != TimerForget && now.Sub(task.due) > limit {
			return true
		}
	}
	return false
}

// shift moves all tasks by the length of a pause, but none by more than its age: packets
// that waited are handled before events, so a task may have been armed after the pause.
// Nacks are not moved, because the members that wait for them did not pause.
func (t *timers) shift(pause time.Duration, now Instant) {
	for k := range t.tasks {
		task := &t.tasks[k]
		switch TimerKind(k) {
		case TimerForget:
			continue
		case TimerNack:
		default:
			by := min(pause, now.Sub(task.since))
			task.since, task.due = task.since.Add(by), task.due.Add(by)
		}
		task.at = max(task.at, now) // the pause explains why its event is late
	}
}

// submitTimers hands the events that it does not have yet to the runtime.
func (e *env[ID]) submitTimers() {
	for k, unsent := range e.timers.unsent {
		if unsent {
			e.timers.unsent[k] = false
			task := &e.timers.tasks[k]
			e.rt.SubmitAfter(Timer[ID]{Kind: TimerKind(k), Token: task.token}, max(0, task.at.Sub(e.now)))
		}
	}
}

// check returns an error if a task is armed, and no event will run it in time.
func (t *timers) check(now Instant) error {
	for k := range t.tasks {
		if task := &t.tasks[k]; task.armed && (!task.outstanding || task.at > max(task.due, now)) {
			return violation("S17", "%v is due at %v, its event comes at %v (%v)", TimerKind(k), task.due, task.at, task.outstanding)
		}
	}
	return nil
}
