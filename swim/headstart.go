package swim

import "slices"

// A headStart is the first part of a probe's indirect stage, in which only the preferred relay is
// asked. Helpers on our side of a cut would accuse a target that this relay reaches. Rule 3.14.
type headStart[ID any] struct {
	relay     ID
	wasGiven  bool
	isRunning bool
}

// hadHeadStart reports whether a packet is the answer of the relay that this probe asked first.
func (p *probe[ID]) hadHeadStart(h *Header[ID]) bool {
	return p.headStart.wasGiven && p.headStart.relay == h.Src && p.isAbout(h)
}

// hasTimeForHeadStart reports whether the helpers can spare a part of the probe's remaining time.
// They cannot if the driver is late. Nor can they in memberlist's format, which has nacks but no
// digests: its relays choose the time of their nacks themselves.
func (d *detector[ID, Addr]) hasTimeForHeadStart() bool {
	if d.limits.Unsynced && !d.limits.Anonymous {
		return false
	}
	left := d.timers.due(TimerProbe).Sub(d.now)
	return left-left/nackParts >= d.leastTimeForHelpers()
}

// giveHeadStart asks only the preferred relay. It is a witness only if it was also drawn as a
// helper, so its silence delays a verdict no more often than that of any other member.
func (d *detector[ID, Addr]) giveHeadStart(relay ID) {
	p := &d.probe
	p.headStart = headStart[ID]{relay: relay, wasGiven: true, isRunning: true}
	var nackAfter uint32
	if slices.ContainsFunc(p.helpers, func(h helper[ID]) bool { return h.id == relay }) {
		nackAfter = d.nackWait(nackParts)
	}
	d.ask(relay, nackAfter)
	d.armNextRequest()
}

// endHeadStart asks the helpers. Their nacks are due at the same moment as without a head start,
// so they have as much time to arrive.
func (d *detector[ID, Addr]) endHeadStart() {
	d.probe.headStart.isRunning = false
	d.leaveTimeForHelpers()
	d.askHelpersTwice(d.nackWait(nackParts - 1))
}

// isSlowAck reports whether a forwarded ack has taken longer than a head start.
func (d *detector[ID, Addr]) isSlowAck(h *Header[ID]) bool {
	p := &d.probe
	if p.headStart.isRunning {
		return false
	}
	return p.hadHeadStart(h) || d.now.Sub(p.asked) > d.timers.due(TimerProbe).Sub(p.asked)/nackParts
}
