package stream

import "time"

// Limits protect a listener against slow and hostile peers. Zero means the default of a field.
type Limits struct {
	// Conns is how many connections may be open that are not trusted yet, 256 by default. Beyond that
	// a new one replaces another: see [Listener.Prefer].
	Conns int
	// Trusted is how many trusted connections may be open, 256 by default.
	Trusted int
	// Handshake is how long a connection may take to become trusted, 1 s by default. Later it is added
	// to the time for the bytes.
	Handshake time.Duration
	// MinRate is the lowest average rate of a trusted connection in bytes per second, 16 KiB by
	// default.
	MinRate int
}

// withDefaults returns the limits with all defaults.
func (l Limits) withDefaults() Limits {
	positive(&l.Conns, 256)
	positive(&l.Trusted, 256)
	positive(&l.Handshake, time.Second)
	positive(&l.MinRate, 16<<10)
	return l
}

func positive[T int | time.Duration](v *T, otherwise T) {
	if *v <= 0 {
		*v = otherwise
	}
}

// longest is the longest time for any number of bytes. The size may come from the other side, so it
// must not overflow.
const longest = 24 * time.Hour

// timeFor returns how long a peer may take for size bytes.
func (l Limits) timeFor(size int64) time.Duration {
	size, rate := max(size, 0), int64(l.MinRate)
	if size/rate >= int64(longest/time.Second) {
		return l.Handshake + longest
	}
	rest := float64(size%rate) / float64(rate) * float64(time.Second)
	return l.Handshake + time.Duration(size/rate)*time.Second + time.Duration(rest)
}
