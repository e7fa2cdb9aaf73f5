package faults

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// maxPending is how many broadcasts of a member may be on their way.
const maxPending = 1024

type broadcast struct {
	by        *process
	topic     string
	at        time.Time
	size      int
	isRefused bool
	lacking   []*process // those that were active for the sender, and have not received it
}

// A pair has an order of its own for each topic.
type pair struct {
	sender, receiver *process
	topic            string
}

// A broadcastModel knows who is owed which broadcast.
type broadcastModel struct {
	mu      sync.Mutex
	all     []*broadcast // by their numbers
	settled int          // so many are accounted for
	next    map[pair]int // the lowest number that may still arrive
	counted map[*process]selkie.Stats
	// hasRemoved says that a living member was removed. Like one that has left, it misses
	// broadcasts without counting them.
	hasRemoved bool
}

func newBroadcastModel() *broadcastModel {
	return &broadcastModel{next: map[pair]int{}, counted: map[*process]selkie.Stats{}}
}

func (m *broadcastModel) add(b *broadcast) (number int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, b)
	return len(m.all) - 1
}

func (m *broadcastModel) refuse(number int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all[number].isRefused, m.all[number].lacking = true, nil
}

func (m *broadcastModel) receive(p *process, topic string, got []byte) *violation {
	m.mu.Lock()
	defer m.mu.Unlock()
	number := numberOf(got)
	if number < 0 || number >= len(m.all) || m.all[number].isRefused || m.all[number].size != len(got) {
		return violated("", "%v receives the broadcast %.20q, which nobody accepted", p, got)
	}
	b := m.all[number]
	if b.topic != topic {
		return violated("", "%v receives broadcast %d of topic %q in %q", p, number, b.topic, topic)
	}
	if number < m.next[pair{b.by, p, topic}] {
		return violated("", "%v receives broadcast %d of %v twice or out of order", p, number, b.by)
	}
	// Without a common clock, members can compare times only up to the delay of a message.
	if late := p.started.Sub(b.at); late > time.Second || b.by == p {
		return violated("", "%v receives broadcast %d of %v from %v before its start", p, number, b.by, late)
	}
	m.next[pair{b.by, p, topic}] = number + 1
	b.lacking = slices.DeleteFunc(b.lacking, func(q *process) bool { return q == p })
	return nil
}

// check allows a loss only at a member that was slow or cut off, and only if it is counted and
// reported.
func (m *broadcastModel) check(running []*process, wasCut bool) *violation {
	for _, p := range running {
		lost, uncounted := int(p.Stats().BroadcastsLost-m.counted[p].BroadcastsLost), 0
		missing := m.missing(p, wasCut)
		if len(missing) > 0 && !wasCut && !p.wasSlow {
			return violated("", "%v was reachable, and lacks broadcasts: %v", p, missing)
		}
		for sender, count := range missing {
			uncounted += max(0, count-int(sender.Stats().BroadcastsUndelivered-m.counted[sender].BroadcastsUndelivered))
		}
		if uncounted > lost && !m.hasRemoved {
			return violated("", "%v counts %d lost broadcasts, and lacks %v", p, lost, missing)
		}
		if v := p.checkReported(selkie.ProblemLost); lost > 0 && v != nil {
			return v
		}
	}
	return nil
}

// missing returns how many broadcasts each sender owes to p.
func (m *broadcastModel) missing(p *process, wasCut bool) map[*process]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := map[*process]int{}
	for _, b := range m.all[m.settled:] {
		if slices.Contains(b.lacking, p) && (!b.by.hasStopped || b.by.hasHandedOver && (!wasCut || b.by.sees(p))) {
			counts[b.by]++
		}
	}
	return counts
}

func (m *broadcastModel) settle(running []*process) {
	m.settled = len(m.all)
	m.hasRemoved = false
	for _, p := range running {
		m.counted[p], p.wasSlow = p.Stats(), false
	}
}

func (c *cluster) broadcast(p *process, topic string, size int) error {
	b := &broadcast{by: p, topic: topic, at: time.Now(), size: size}
	b.lacking = slices.DeleteFunc(c.running(), func(q *process) bool { return q == p || !p.sees(q) })
	number := c.broadcasts.add(b)
	err := p.Topic(topic).Broadcast(payload(number, size))
	c.note("broadcast", "%d of %v in %q, %d bytes: %v", number, p, topic, size, err)
	if err != nil {
		c.broadcasts.refuse(number)
		if !(errors.Is(err, swim.ErrTooBig) && size > 1000 || errors.Is(err, swim.ErrFull) && number >= maxPending) {
			c.fail("broadcast", "%v refuses %d bytes within its limits: %v", p, size, err)
		}
	}
	return err
}

func (c *cluster) someBroadcasts() {
	p, topic, count := c.anyProcess(), c.anyTopic(), pick(c.rand, 1, 1, 3, 3, 10, 10, 50, 200, 1500)
	c.note("", "%v broadcasts %d times", p, count)
	for i := range count {
		c.broadcast(p, topic, pick(c.rand, 10, 10, 200, 200, 1000+c.rand.IntN(500)))
		if i == 1200 {
			c.wait(100 * time.Millisecond)
		}
	}
}

// mixedLoad checks that maps and broadcasts do not starve each other, also beside a member that
// does not read.
func (c *cluster) mixedLoad() {
	if c.rand.IntN(2) == 0 {
		c.settle()
	}
	isFast := c.isFast() && c.broadcasts.settled == len(c.broadcasts.all)
	for range 40 {
		for _, p := range c.busyProcesses() {
			c.setMany(p, 10, 100)
			for range 5 {
				if err := c.broadcast(p, c.anyTopic(), 200); err != nil && isFast {
					c.fail("", "%v refuses a broadcast under moderate load: %v", p, err)
				}
			}
		}
		c.wait(50 * time.Millisecond)
	}
	if isFast {
		c.wait(c.deliveryTime())
		c.require(c.broadcasts.check(slices.DeleteFunc(c.running(), func(p *process) bool { return p.wasSlow }), false))
		c.require(c.checkMaps())
	}
}
