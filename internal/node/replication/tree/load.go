package tree

import "time"

// Relays save packets only when parcels come so close together that they can share them, and
// otherwise just delay them. Each member gets every parcel of the cluster, so all can measure that
// rate without being told.
const (
	// lightRate is the most parcels a second that count as a light load. At about this rate,
	// sending each alone takes as many packets as batches do.
	lightRate = 30
	// lightBurst is the number of parcels by which a burst may exceed lightRate.
	lightBurst = 6
)

// A load measures the rate of parcels, as a leaky bucket. The mutex of the relay guards it.
type load struct {
	emptyAt time.Time
}

// add counts some parcels. The bucket is limited, so the load is light within a second after a
// heavy one has ended.
func (l *load) add(parcels int) {
	level := max(time.Until(l.emptyAt), 0) + time.Duration(parcels)*time.Second/lightRate
	l.emptyAt = time.Now().Add(min(level, time.Second))
}

func (l *load) isLight() bool { return time.Until(l.emptyAt) <= lightBurst*time.Second/lightRate }

// IsLight reports whether the members together write and broadcast so little that relaying and
// batching would not pay.
func (r *Relay) IsLight() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.load.isLight()
}

// NoteDirect counts towards the load a batch that this member has sent or received without the
// relays.
func (r *Relay) NoteDirect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load.add(1)
}
