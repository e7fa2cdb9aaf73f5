package sim

// healTimers takes the delay of past faults out of the queued timer events of some nodes. A timer
// that was set on a slow clock, before a step or during a lag could otherwise come late a minute
// after the fault, and the core would rightly take that for a pause. The lateness of [LateDrivers]
// is no fault, and stays.
func (w *World) healTimers(healed Set) {
	var delayed []queuedEvent
	for _, ev := range w.queue.table {
		if ev.kind != queuedTimer || !healed.Has(ev.node.number) || ev.epoch != ev.node.epoch {
			continue
		}
		n := ev.node
		latest := n.clock.when(ev.due, w.now).Add(n.late + n.Lag + n.Grain)
		if ev.at > latest {
			delayed = append(delayed, *ev)
			*ev = queuedEvent{at: ev.at, kind: queuedCall, do: func() {}} // The heap cannot remove it.
		}
	}
	for _, ev := range delayed {
		ev.node.schedule(ev.timer, ev.due, ev.cause, ev.node.late)
	}
}
