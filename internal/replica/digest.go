package replica

import "time"

// This file sums up a store in a digest, and decides when a digest of another member calls for a
// repair.

const (
	// Settled is for how long a store must be unchanged until it waits for no write. If some store
	// always changes, an exchange begins after unsettled.
	Settled   = time.Second
	unsettled = 4 * time.Second
	// maxVain is how often in a row an exchange that brought us nothing doubles the time to the
	// next.
	maxVain = 5
)

// comparison is what a store remembers of the digests of other members.
type comparison struct {
	changed time.Time // when an entry last changed
	equal   time.Time // when another store last had the same digest
	began   time.Time // the last exchange that we began
	vain    int       // how many of them in a row brought us nothing
}

// isSettled is the bit of a digest that says that the entries have not changed lately.
const isSettled = 1

// IsSettled reports whether a digest says that its entries have not changed lately.
func IsSettled(digest uint64) bool { return digest&isSettled != 0 }

// A Summary is enough of a store to compute its digest later.
type Summary struct {
	digest  uint64
	changed time.Time
}

// Summary returns the summary of this moment.
func (s *Store) Summary() Summary {
	if s.live.count == 0 {
		return Summary{}
	}
	return Summary{max(1, s.live.sum>>17) << 1, s.comparison.changed}
}

// Digest sums up the entries in 48 bits. It is 0 if there is none.
func (s Summary) Digest(now time.Time) uint64 {
	if s.digest != 0 && now.Sub(s.changed).Abs() >= Settled {
		return s.digest | isSettled
	}
	return s.digest
}

// Matches reports whether a digest is of the same entries.
func (s Summary) Matches(digest uint64) bool { return s.digest == digest&^isSettled }

// Digest is that of the [Summary].
func (s *Store) Digest(now time.Time) uint64 { return s.Summary().Digest(now) }

// Differs is given the digest of another member, and reports whether it is time to look for the
// difference.
func (s *Store) Differs(now time.Time, theirs uint64) bool {
	x, ours := &s.comparison, s.Digest(now)
	s.noteMeeting(now)
	if ours>>1 == theirs>>1 {
		x.equal, x.vain = now, 0
		s.noteAgreement(now)
		return false
	}
	wait := unsettled
	if ours == 0 || theirs == 0 || ours&theirs&isSettled != 0 {
		wait = 0
	}
	// An empty copy will ask us, but only our own repairs drop what is outdated (rule D1).
	if theirs == 0 && s.past.away == 0 {
		return false
	}
	if now.Sub(x.equal).Abs() < wait || now.Sub(x.began).Abs() < Settled<<x.vain {
		return false
	}
	x.began, x.vain = now, min(x.vain+1, maxVain)
	return true
}
