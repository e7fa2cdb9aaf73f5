package differ

import (
	"maps"
	"slices"
	"time"
)

// A round is one step as it runs.
type round struct {
	*cluster
	step
	survivors, victims []*process

	tally   tally
	tasks   int // goroutines that have not ended
	pending []expectation
}

// An expectation is something that has to become true, such as that one member knows of one crash.
type expectation struct {
	lost, late measure
	since      time.Time
	holds      func() bool // runs under the mutex
}

func (c *cluster) newRound(s step) *round {
	all := c.latest()
	first := len(all) - s.victims
	r := &round{cluster: c, step: s, survivors: all[:first], victims: all[first:], tally: tally{}}
	c.locked(func() { c.round = r })
	return r
}

// do runs a task beside the others.
func (r *round) do(task func()) {
	r.locked(func() { r.tasks++ })
	go func() {
		task()
		r.locked(func() { r.tasks-- })
	}()
}

func (r *round) expect(lost, late measure, since time.Time, holds func() bool) {
	r.locked(func() { r.pending = append(r.pending, expectation{lost, late, since, holds}) })
}

// call makes a call of the library. The timeout is 0 if the call has none.
func (r *round) call(timeout time.Duration, f func() error) {
	began := time.Now()
	err := f()
	r.locked(func() {
		if err != nil {
			r.tally[failedCalls]++
			r.trace("a call fails: %v", err)
		}
		if timeout > 0 {
			r.tally.atLeast(overrun, time.Since(began)-timeout)
		}
	})
}

// play runs the step until all that is expected has happened, or for at most 60 probe intervals
// after its fault. A survivor with bad health needs 8 more for each member that has crashed.
func (r *round) play() (result tally) {
	r.do(r.inflict)
	r.do(r.work)
	end := time.Now().Add(r.lasts + 60*r.pace.probe)
	if r.fault == processCrash || r.fault == machineCrash {
		end = end.Add(time.Duration(8*len(r.victims)) * r.pace.probe)
	}
	for !r.poll() && time.Now().Before(end) {
		pass(min(r.pace.gossip, r.pace.probe) / 2)
	}
	pass(6 * r.pace.probe) // false deaths come late
	r.poll()
	r.locked(func() {
		for _, e := range r.pending {
			r.tally[e.lost]++
			r.tally.atLeast(e.late, time.Since(e.since))
		}
		r.tally[failedCalls] += int64(r.tasks)
		result = maps.Clone(r.tally)
	})
	return result
}

// poll notes the expectations that hold, and reports whether nothing is left to wait for.
func (r *round) poll() (isDone bool) {
	r.locked(func() {
		r.pending = slices.DeleteFunc(r.pending, func(e expectation) bool {
			if !e.holds() {
				return false
			}
			r.tally.atLeast(e.late, time.Since(e.since))
			return true
		})
		isDone = r.tasks == 0 && len(r.pending) == 0
	})
	return isDone
}
