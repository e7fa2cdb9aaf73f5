package memberlist

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// readings are what the metrics last said of the core. It has no notifications for probes that
// begin or succeed, nor for its health, so the bridge compares after each input.
type readings struct {
	probes     uint64    // how many have begun
	probeBegan time.Time // zero unless one waits for its result
	health     int
	inCore     census // with all that the core remembers
	reported   census // with the recently gone only
}

// A census counts members by their [NodeStateType].
type census [StateLeft + 1]int

// observe reports what an input of the core has changed. The outbox and the settings are still
// those of the input.
func (b *bridge) observe() {
	s, last := b.core.Stats(), &b.readings
	b.observeProbe(s.Probes, s.Health)
	for i := range b.out.Notifications {
		if n := &b.out.Notifications[i]; isTimeout(n) && int(n.Cause.Confirmed) < b.peers.byName[n.Member.ID.name].wantedConfirmations {
			count(b.config.MetricLabels, 1, "degraded", "timeout")
		}
	}
	if s.Health != last.health {
		last.health = s.Health
		gauge(b.config.MetricLabels, s.Health, "health", "score")
	}
	now := census{s.Alive, s.Suspect, s.Down + s.Unconfirmed, s.Left}
	now[b.self.State]++
	if now == last.inCore {
		return
	}
	before := last.inCore
	if last.inCore = now; now[StateDead] != before[StateDead] || now[StateLeft] != before[StateLeft] {
		b.countGone()
	}
	b.reportInstances()
}

func (b *bridge) observeProbe(probes uint64, health int) {
	last := &b.readings
	_, isUnanswered := b.core.Probing()
	if !last.probeBegan.IsZero() && (probes != last.probes || !isUnanswered) {
		measure(b.config.MetricLabels, last.probeBegan, "probeNode")
		last.probeBegan = time.Time{}
	}
	if probes != last.probes {
		last.probes = probes
		last.probeBegan = time.Now()
		if health > 0 {
			count(b.config.MetricLabels, 1, "degraded", "probe")
		}
	}
}

// isTimeout reports whether a notification is a death at our own suspicion timeout, without a
// proof that takes the place of confirmations.
func isTimeout(n *swim.Notification[identity]) bool {
	isVerdict := n.Kind == swim.NotifyDown && n.Member.State == swim.Down
	return isVerdict && !n.Cause.Gossiped && n.Cause.Proof == swim.ProofSilent && n.Cause.Accuser != identity{}
}

// countGone counts the members that are dead or left, and not yet forgotten. It looks at every
// member.
func (b *bridge) countGone() {
	c := &b.readings.reported
	*c = census{}
	c[b.self.State]++
	for known := range b.core.Known() {
		if !known.State.Active() && !b.isForgotten(b.peers.byName[known.ID.name]) {
			c[known.State]++
		}
	}
}

func (b *bridge) reportInstances() {
	c := &b.readings.reported
	c[StateAlive], c[StateSuspect] = b.readings.inCore[StateAlive], b.readings.inCore[StateSuspect]
	for state, name := range [...]string{"alive", "suspect", "dead", "left"} {
		gauge(withLabel(b.config.MetricLabels, "node_state", name), c[state], "node", "instances")
	}
}

// reportState reports the gauges, also if they have not changed: sinks forget them, and the dead
// stop counting.
func (b *bridge) reportState() {
	b.observe()
	b.countGone()
	b.reportInstances()
	gauge(b.config.MetricLabels, b.readings.health, "health", "score")
}

// reportGauges is the report after each QueueCheckInterval.
func (m *Memberlist) reportGauges() {
	m.step(m.bridge.reportState)
	sampleValue(m.config.MetricLabels, m.stats().Backlog, "queue", "broadcasts")
}
