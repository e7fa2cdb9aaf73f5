package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
)

const (
	maxMessage = 1 << 20
	// transit is ample time for a message on a calm network.
	transit = 250 * time.Millisecond
)

// transit returns ample time for a message while the network has no fault.
func (c *cluster) transit() time.Duration {
	if c.maySuspect.Load() { // Over TCP, a flood of requests waits in the transport's queue and in the socket's buffer.
		return 24 * transit
	}
	if c.isScarce.Load() {
		return 8 * transit
	}
	return transit
}

// A request is a call of Request, or of Send if it has no answer.
type request struct {
	from, to         *process
	topic            string
	size, answerSize int
	work             time.Duration // of the handler
	timeout          time.Duration

	number     int
	deadline   time.Time
	isServed   atomic.Bool
	isAnswered atomic.Bool // Respond returned nil, well before the deadline
	err        error
}

func (r *request) String() string { return fmt.Sprint("request ", r.number) }

// A requestModel has the requests of a run by their numbers.
type requestModel struct {
	mu  sync.Mutex
	all []*request
}

func (m *requestModel) add(r *request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.number, r.deadline = len(m.all), time.Now().Add(r.timeout)
	m.all = append(m.all, r)
}

func (m *requestModel) find(number int) *request {
	m.mu.Lock()
	defer m.mu.Unlock()
	if number < 0 || number >= len(m.all) {
		return nil
	}
	return m.all[number]
}

// checkArrivals compares the results of the calls, which have all ended, with what was received.
func (m *requestModel) checkArrivals() *violation {
	for _, r := range m.all {
		if r.err == nil && !r.isServed.Load() && !r.to.hasStopped {
			return violated(r.String(), "returned nil, and has not arrived")
		}
		isOpen := errors.Is(r.err, selkie.ErrUnconfirmed) || errors.Is(r.err, selkie.ErrClosed) || errors.Is(r.err, context.DeadlineExceeded)
		if r.answerSize == 0 && r.err != nil && !isOpen && r.isServed.Load() {
			return violated(r.String(), "has arrived, though Send returned %v", r.err)
		}
	}
	return nil
}

// call makes a request in the background.
func (c *cluster) call(r *request) *request {
	c.requests.add(r)
	c.note(r.String(), "from %v to %v in %q, %d bytes for %d within %v", r.from, r.to, r.topic, r.size, r.answerSize, r.timeout)
	c.callers.Go(func() {
		ctx, cancel := context.WithDeadline(c.t.Context(), r.deadline)
		defer cancel()
		var answer []byte
		if to, question := r.to.Self().ID, payload(r.number, r.size); r.answerSize == 0 {
			r.err = r.from.Topic(r.topic).Send(ctx, to, question)
		} else {
			answer, r.err = r.from.Topic(r.topic).Request(ctx, to, question)
		}
		c.note(r.String(), "returns %v", r.err)
		switch {
		case time.Now().After(r.deadline):
			c.fail(r.String(), "ends %v after its deadline", time.Since(r.deadline))
		case r.err == nil && r.answerSize > 0 && !bytes.Equal(answer, payload(r.number, r.answerSize)):
			c.fail(r.String(), "has the wrong answer %.20q", answer)
		case r.err != nil && r.isAnswered.Load() && c.isCalm.Load() && (c.hasStreams() || r.answerSize <= 100):
			c.fail(r.String(), "was answered, and fails: %v", r.err)
		}
	})
	return r
}

func (c *cluster) serve(p *process, topic string, m selkie.Message) {
	r := c.requests.find(numberOf(m.Payload))
	if r == nil || r.to != p || r.topic != topic || r.size != len(m.Payload) {
		c.fail("", "%v receives %.20q, which nobody sent to it", p, m.Payload)
		return
	}
	if r.isServed.Swap(true) {
		c.fail(r.String(), "is received twice")
	}
	if m.Kind != selkie.KindRequest {
		return
	}
	if late := time.Since(r.deadline); late > transit && c.isCalm.Load() {
		c.fail(r.String(), "is served %v after its caller gave up", late)
	}
	mostError := c.transit()
	// A flood waits in the buffers of a connection or of 49 sockets, for a time that nobody can see.
	if c.maySuspect.Load() && (c.isLarge() || !c.transport.hasUDP()) {
		mostError = max(mostError, r.timeout-time.Until(r.deadline))
	}
	if seen, ok := m.Deadline(); c.isCalm.Load() && (!ok || seen.Sub(r.deadline).Abs() > mostError) {
		c.fail(r.String(), "has a deadline that is off by %v for its handler", seen.Sub(r.deadline))
	}
	sleep(r.work)
	err := m.Respond(payload(r.number, r.answerSize))
	c.note(r.String(), "Respond: %v", err)
	r.isAnswered.Store(err == nil && time.Until(r.deadline) > 3*time.Second)
}

func (c *cluster) someRequests() {
	for range 1 + c.rand.IntN(8) {
		c.call(&request{
			from: c.anyProcess(), to: c.anyProcess(), topic: c.anyTopic(),
			size:       pick(c.rand, 10, 100, 1200+c.rand.IntN(300), 50_000),
			answerSize: pick(c.rand, 0, 0, 10, 100, 1200+c.rand.IntN(300), 50_000),
			work:       pick(c.rand, 0, 0, 10*time.Millisecond),
			timeout:    pick(c.rand, 10*time.Millisecond, time.Second, 10*time.Second, 20*time.Second),
		})
	}
}

// calmPair settles the cluster, and returns two of its members.
func (c *cluster) calmPair() (from, to *process) {
	c.settle()
	order := c.rand.Perm(len(c.hosts))
	return c.hosts[order[0]].process, c.hosts[order[1]].process
}

// requireSuccesses waits for requests, of which at least some must succeed.
func (c *cluster) requireSuccesses(requests []*request, least int) {
	c.callers.Wait()
	var failed []*request
	for _, r := range requests {
		if r.err != nil {
			failed = append(failed, r)
		}
	}
	if len(requests)-len(failed) < least {
		c.fail(failed[0].String(), "is one of %d that fail, of %d: %v", len(failed), len(requests), failed[0].err)
	}
}

func (c *cluster) largeRequests() {
	if !c.hasStreams() {
		return
	}
	from, to := c.calmPair()
	size := pick(c.rand, 10, 500_000)
	if c.rand.IntN(2) == 0 {
		c.disturb(true, "uploads carry 2 MiB a second")
		c.limitUploads(2 << 20)
	}
	var all []*request
	for range 64 {
		all = append(all, c.call(&request{from: from, to: to, topic: c.anyTopic(), size: size, answerSize: 500_000, timeout: 2 * time.Minute}))
	}
	c.requireSuccesses(all, len(all))
}

// tooManyRequests loads a handler to 120 %. At least 80 % of its capacity must succeed.
func (c *cluster) tooManyRequests() {
	const work, capacity = 10 * time.Millisecond, 800
	from, to := c.calmPair()
	topic := c.anyTopic()
	var all []*request
	for range capacity * 120 / 100 {
		all = append(all, c.call(&request{from: from, to: to, topic: topic, size: 10, answerSize: 10, work: work, timeout: 500 * time.Millisecond}))
		sleep(work * 100 / 120)
	}
	c.requireSuccesses(all, capacity*80/100)
}

// leaveUnderRequests checks that a busy handler can leave, and that the answers which it has
// accepted arrive.
func (c *cluster) leaveUnderRequests() {
	from, to := c.calmPair()
	if !c.mayStop(to) || !c.hasStreams() {
		return
	}
	var all []*request
	size, topic := pick(c.rand, 10, 5000), c.anyTopic()
	c.callers.Go(func() {
		for range 100 {
			all = append(all, c.call(&request{from: from, to: to, topic: topic, size: size, answerSize: size, timeout: 20 * time.Second}))
			sleep(2 * time.Millisecond)
		}
	})
	sleep(100 * time.Millisecond)
	c.leave(to)
	c.callers.Wait()
	for _, r := range all {
		if r.err != nil && r.isAnswered.Load() {
			c.fail(r.String(), "was answered before Leave, and fails: %v", r.err)
		}
	}
}

// hopelessRequests checks that a request which cannot succeed fails before its deadline.
func (c *cluster) hopelessRequests() {
	from, to := c.calmPair()
	r := &request{from: from, to: to, topic: c.anyTopic(), size: 10, answerSize: 10, timeout: 5 * time.Second}
	switch c.rand.IntN(4) {
	case 0:
		r.size = maxMessage + 1
	case 1:
		r.answerSize = maxMessage + 1
	case 2:
		c.note("", "%v stops receiving", to)
		to.stopReceiving()
	case 3:
		r.topic = "nobody has it"
	}
	c.call(r)
	c.callers.Wait()
	if r.err == nil || errors.Is(r.err, context.DeadlineExceeded) {
		c.fail(r.String(), "should fail at once, and returns %v", r.err)
	}
}
