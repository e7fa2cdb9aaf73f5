package swim

import (
	"math/bits"
	"time"
)

// A suspicionTimeout is how long a suspect may refute. It starts at max and shrinks towards
// min with each independent confirmation: an accuser without confirmations is likely to be
// the one in trouble.
//
// Lifeguard, section IV-B.
type suspicionTimeout struct {
	since Instant       // when the suspicion began
	min   time.Duration // with enough confirmations
	max   time.Duration // with none
	delay time.Duration // added if we only heard of the suspicion
	// needed is how many confirmations lead to min: Lifeguard's K, or as many as there are
	// members that could confirm.
	needed uint8

	proof  Proof
	proven time.Duration // the whole timeout if there is a proof
}

// confirmationLogs are log10(C+1) in units of 1/logUnit.
var confirmationLogs = [MaxAccusers]uint64{0, 19728, 31269, 39457}

// duration returns the timeout after that many confirmations.
//
//	max(Min, Max - (Max - Min) · log(C+1) / log(K+1))
func (t *suspicionTimeout) duration(confirmed int) time.Duration {
	if t.proof != ProofSilent {
		return t.proven + t.delay
	}
	return t.withoutProof(confirmed)
}

// withoutProof is duration without regard to a proof. Rule 4.2.
func (t *suspicionTimeout) withoutProof(confirmed int) time.Duration {
	if confirmed >= int(t.needed) || t.max <= t.min {
		return t.min + t.delay
	}
	hi, lo := bits.Mul64(uint64(t.max-t.min), confirmationLogs[confirmed])
	less, _ := bits.Div64(hi, lo, confirmationLogs[t.needed])
	return t.max - time.Duration(less) + t.delay
}

// deadline returns when the timeout ends after that many confirmations.
func (t *suspicionTimeout) deadline(confirmed int) Instant { return t.since.Add(t.duration(confirmed)) }

// newSuspicionTimeout returns the timeout of a suspicion that begins now, if so many
// members can confirm it. Rule 4.2.
func (m *members[ID, Addr]) newSuspicionTimeout(others int) suspicionTimeout {
	least := max(m.size().suspicion, m.cfg.pauseTolerance())
	if m.limits.Anonymous {
		others = 0 // nobody can confirm
	}
	return suspicionTimeout{since: m.now, min: least, max: multiple(least, m.cfg.MaxSuspicion), needed: uint8(m.cfg.confirmationsNeeded(others))}
}

// confirmationsNeeded returns Lifeguard's K, or others if there are not as many.
func (c *Config) confirmationsNeeded(others int) int {
	return max(0, min(c.Confirmations, others))
}
