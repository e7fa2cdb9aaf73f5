package differ

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pass lets virtual time pass.
func pass(d time.Duration) { time.Sleep(d) }

// An outcome has the tally of each step. It ends before a step for which the cluster could not be
// restored.
type outcome []tally

// run runs a plan once. The function trace gets its events.
func run(t *testing.T, p plan, k kind, trace func(string, ...any)) (o outcome, err error) {
	result := make(chan outcome, 1)
	err = guard(t, time.Minute, p.pace().probe, func() { result <- (&cluster{plan: p, pace: p.pace(), kind: k}).run(trace) })
	if err != nil && (k == selkie || len(result) == 0) { // with some settings an original leaves goroutines behind
		return nil, fmt.Errorf("%s: %w", k, err)
	}
	return <-result, nil
}

func (c *cluster) run(trace func(string, ...any)) (o outcome) {
	began := time.Now()
	c.trace = func(format string, args ...any) {
		if trace != nil {
			trace("%10.3f s  %s", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
		}
	}
	c.members, c.at, c.round = make([]*process, c.plan.members), map[string]*process{}, &round{tally: tally{}}
	for i := range c.members {
		c.start(i, byte(1+i))
		pass(rand.N(c.pace.probe / 2)) // the timers of members are out of step
	}
	for i, s := range c.plan.steps {
		if i > 0 && !c.restore() {
			break
		}
		pass(rand.N(c.pace.probe))
		c.trace("step %d: %s, %s", i, s.fault, s.load)
		o = append(o, c.newRound(s).play())
	}
	for range 2 { // a task that is late may start another process
		var all []*process
		c.locked(func() { all = c.processes })
		for _, p := range all {
			if c.locked(func() { p.isLeaving = true }); p.isStarted() {
				p.stop()
			}
		}
		pass(10 * time.Minute)
	}
	return o
}

func (p *process) isStarted() (yes bool) {
	p.locked(func() { yes = p.api != nil })
	return yes
}

var errHangs = errors.New("virtual time stands still: a goroutine spins, or waits for a mutex whose holder sleeps")

// guard runs f in virtual time. It abandons f if that time does not advance for a patience of real
// time, and returns an error too if f leaves goroutines behind. It looks at the clock in steps that
// begin at a tick.
func guard(t *testing.T, patience, tick time.Duration, f func()) error {
	var ticks atomic.Int64
	done := make(chan error, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				done <- fmt.Errorf("%v", cause)
			}
			close(done)
		}()
		synctest.Test(t, func(*testing.T) {
			var heartbeat atomic.Pointer[time.Timer]
			var beat func()
			beat = func() { heartbeat.Store(time.AfterFunc(tick*time.Duration(ticks.Add(1)), beat)) }
			beat()
			f()
			synctest.Wait()
			heartbeat.Load().Stop()
		})
	}()
	for seen := int64(-1); ; {
		select {
		case err := <-done:
			return err
		case <-time.After(patience):
			if ticks.Load() == seen {
				return errHangs
			}
			seen = ticks.Load()
		}
	}
}

func TestRunThatSleepsUnderAMutexIsAbandoned(t *testing.T) {
	err := guard(t, 10*ms, time.Second, func() {
		var mu sync.Mutex
		hold := func() { mu.Lock(); defer mu.Unlock(); pass(time.Second) }
		go hold()
		hold()
	})
	if !errors.Is(err, errHangs) {
		t.Error("got", err)
	}
}

func TestRunThatLeavesAGoroutineBehindIsAnError(t *testing.T) {
	if guard(t, time.Minute, time.Second, func() { go func() { <-make(chan int) }() }) == nil {
		t.Error("no error")
	}
}
