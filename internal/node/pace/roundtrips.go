package pace

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// RoundTrips has an estimate of the round trip to each member, computed as in RFC 6298.
type RoundTrips struct {
	shortest, longest time.Duration // These bound the result of RetryAfter.
	slow              time.Duration // An answer that takes this long points to overload, because no path is so long.
	target            time.Duration // target is the delay that a queue may add before an answer is late.
	started           time.Time

	mu         sync.Mutex
	members    map[swim.Addr]estimate
	overall    estimate  // overall is estimated from all samples, and stands in for a member without samples.
	quickest   minimum   // quickest covers all samples. A lower estimate dates from before our own route became longer.
	slowMember swim.Addr // slowMember is the member of the latest sample if that sample was slow, and otherwise zero.
	lastSlow   time.Time

	// Of a nearby member that was not asked lately, only the shortest round trip is kept, under a
	// hash of its address. At worst, a collision causes early repeats to a distant member until
	// that has answered.
	resting   map[uint32]micros
	seed      maphash.Seed
	compacted time.Duration // compacted is the time of the latest compaction, counted from started.
}

// An estimate summarises the samples of one member. The zero value has none.
type estimate struct {
	mean, deviation micros
	// backoff is the minimum timeout for the next answer. It is set when an answer arrives only
	// after a retransmission.
	backoff micros
	minimum
	asked time.Duration // asked is when the latest sample's question was sent, counted from RoundTrips.started.
}

// A minimum has the shortest sample in each of the last two epochs that had samples. Older samples
// are forgotten, so that a path that has become longer does not look congested forever.
type minimum struct {
	least, leastBefore micros
	epoch              uint32
}

func (m *minimum) note(sample micros, epoch uint32) {
	if epoch != m.epoch {
		*m = minimum{sample, m.least, epoch}
	}
	m.least = min(m.least, sample)
}

func (m *minimum) recent() micros { return min(m.least, m.leastBefore) }

func epochOf(sample micros, asked time.Duration) uint32 {
	return uint32((asked + sample.duration()) / epochLength)
}

// micros is a duration in microseconds. It halves the memory of an estimate.
type micros int32

func microsOf(d time.Duration) micros {
	return micros(max(min(d, 5*time.Minute)/time.Microsecond, 1))
}

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }

const (
	epochLength = 10 * time.Second
	// minTarget is a delay that the scheduler alone may cause.
	minTarget = 20 * time.Millisecond
	// maxBackoff is the largest factor by which one late answer may raise the retry timeout.
	maxBackoff = 4
	// fewEstimates is the number of estimates up to which none is compacted.
	fewEstimates = 14
	// restTime is how long an estimate must be unused before it is compacted, and the time between
	// two compactions.
	restTime = 2 * time.Second
)

// NewRoundTrips returns estimates without samples. roundTrip is how long the protocol waits before
// it probes indirectly.
func NewRoundTrips(roundTrip time.Duration) *RoundTrips {
	return &RoundTrips{
		shortest: max(roundTrip/8, time.Millisecond), longest: 8 * max(roundTrip, time.Millisecond),
		slow: max(roundTrip*4/5, minTarget), target: max(roundTrip/5, minTarget),
		started: time.Now(), members: make(map[swim.Addr]estimate),
		resting: make(map[uint32]micros), seed: maphash.MakeSeed(),
	}
}

// Note records that a member has answered a question, which was sent a number of times. took counts
// from the first copy. If there were several, it is unknown which one was answered, so the time is
// only an upper bound.
func (r *RoundTrips) Note(member swim.ID, took time.Duration, copies int) {
	if copies > 1 {
		r.NoteBound(member, took, copies)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.of(member.Addr())
	asked := time.Since(r.started) - took
	e.add(microsOf(took), asked)
	r.overall.add(microsOf(took), asked)
	r.quickest.note(microsOf(took), epochOf(microsOf(took), asked))
	r.members[member.Addr()] = e
	r.noteSpeed(member.Addr(), took)
	if asked-r.compacted >= restTime && len(r.members) > fewEstimates {
		r.compacted = asked
		r.compact(asked - restTime)
	}
}

func (r *RoundTrips) of(at swim.Addr) estimate {
	if e, ok := r.members[at]; ok {
		return e
	}
	least := r.resting[r.hash(at)]
	return estimate{mean: least, minimum: minimum{least: least, leastBefore: least}}
}

func (r *RoundTrips) hash(at swim.Addr) uint32 { return uint32(maphash.Comparable(r.seed, at)) }

// compact keeps only the minimum round trip of estimates older than before, unless RetryAfter needs
// their other fields.
func (r *RoundTrips) compact(before time.Duration) {
	count := len(r.members)
	for at, e := range r.members {
		if e.mean > 0 && e.asked < before && r.retryAfter(e) == r.shortest {
			r.resting[r.hash(at)] = e.recent()
			delete(r.members, at)
		}
	}
	if len(r.members) < count*3/4 {
		r.members = maps.Collect(maps.All(r.members)) // A Go map never shrinks.
	}
}

// noteSpeed notes when two members in a row have answered slowly. One alone may just be a slow
// member.
func (r *RoundTrips) noteSpeed(from swim.Addr, took time.Duration) {
	if took < r.slow {
		r.slowMember = swim.Addr{}
		return
	}
	if r.slowMember != (swim.Addr{}) && r.slowMember != from {
		r.lastSlow = time.Now()
	}
	r.slowMember = from
}

func (r *RoundTrips) slowAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastSlow
}

// NoteBound records an upper bound of the round trip, such as the duration of a request including
// its handler. The bound is not a sample, but until the next sample, an answer that is equally late
// does not cause a repeat.
func (r *RoundTrips) NoteBound(member swim.ID, took time.Duration, copies int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.of(member.Addr())
	if e.asked > max(time.Since(r.started)-took, 0) {
		return // A later question was answered sooner, so a copy of this one was lost.
	}
	most := e.backoff.duration()
	if copies > 1 {
		most = maxBackoff * r.retryAfter(e)
	}
	if most > 0 {
		e.backoff = microsOf(min(took+took/4, most))
		r.members[member.Addr()] = e
	}
}

func (e *estimate) add(sample micros, asked time.Duration) {
	epoch := epochOf(sample, asked)
	// A deviation of this size comes from a pause of one side, and would take dozens of samples to
	// fade.
	if isAfterPause := e.deviation > microsOf(time.Second/2) && sample < e.mean/4; e.mean == 0 || isAfterPause {
		*e = estimate{mean: sample, deviation: sample / 2, minimum: minimum{sample, sample, epoch}, asked: asked}
		return
	}
	e.deviation += (max(sample-e.mean, e.mean-sample) - e.deviation) / 4
	e.mean += (sample - e.mean) / 8
	e.note(sample, epoch)
	e.backoff = 0
	e.asked = max(e.asked, asked)
}

// RetryAfter returns how long to wait for an answer of a member before the question is repeated.
func (r *RoundTrips) RetryAfter(member swim.ID) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.retryAfter(r.of(member.Addr()))
}

func (r *RoundTrips) retryAfter(e estimate) time.Duration {
	backoff := e.backoff.duration()
	if e.mean == 0 {
		e = r.overall
	}
	// On a steady path the deviation tends to zero, and the first delay would cause a repeat.
	mean := max(e.mean, r.quickest.recent()).duration()
	usual := mean + max(4*e.deviation.duration(), mean/4)
	return min(max(usual, backoff, r.shortest), r.longest)
}

// handshakeTrips is how many round trips pass until a new stream has carried a question and its
// answer: one opens the connection, one exchanges the greetings, and one the messages.
const handshakeTrips = 3

// StreamTime returns how long a small question to a member may take over a new stream, if nothing
// is lost.
func (r *RoundTrips) StreamTime(member swim.ID) time.Duration {
	return handshakeTrips * r.RetryAfter(member)
}

// Base returns the round trip to a member without queueing delay. Without a sample it errs on the
// long side.
func (r *RoundTrips) Base(member swim.ID) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.of(member.Addr())
	if e.mean == 0 {
		return r.retryAfter(e)
	}
	return max(e.recent(), r.quickest.recent()).duration()
}

// IsLate reports whether a queue has delayed an answer of a member.
func (r *RoundTrips) IsLate(member swim.ID, took time.Duration) bool {
	return took > r.Base(member)+r.target
}

// Prune forgets the addresses without an active member, once they outnumber the active members.
func (r *RoundTrips) Prune(active int, isActive func(swim.Addr) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.members) > 2*active {
		maps.DeleteFunc(r.members, func(at swim.Addr, _ estimate) bool { return !isActive(at) })
	}
	if len(r.resting) > 2*active { // Hashes do not tell which members are active, so all are measured again.
		r.resting = make(map[uint32]micros)
	}
}
