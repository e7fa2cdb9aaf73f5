package swim

import "cmp"

// detector finds out which members answer. In each period it probes one member, first
// directly and then through others (probe.go, relay.go). Every second probe goes to our
// neighbour on a ring (neighbour.go). Silence may also be our own fault: health.go and
// pause.go hold what speaks for that.
type detector[ID comparable] struct {
	probe      probe[ID]
	neighbour  neighbour[ID]
	relays     relays[ID]
	health     health
	pause      pause
	badNetwork Instant // until when our network may have been bad lately
}

// check returns an error if a table is beyond its limit.
func (d *detector[ID]) check(most *Config) error {
	return cmp.Or(
		checkSize("relays", len(d.relays.list), most.MaxRelays),
		checkSize("helpers", len(d.probe.helpers), maxIndirect),
	)
}
