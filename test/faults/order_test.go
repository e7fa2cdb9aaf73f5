package faults

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/simnet"
)

// orderedWrites checks that no member has a write before an earlier one of the same member, with
// mixed sizes and loss. Among relays, that is promised only without loss.
func (c *cluster) orderedWrites() {
	if !c.hasStreams() {
		return
	}
	c.settle()
	loss := pick(c.rand, 0, 0.02, 0.05)
	if loss > 0 && !c.isRelayed {
		c.disturb(true, "loss of %v", loss)
		c.network.Change(func(n *simnet.Conditions) {
			n.DatagramLoss = loss
			n.SegmentLoss = loss
		})
	}
	c.repairs.clear()
	writer := c.anyProcess()
	s := series{prefix: fmt.Sprint("ordered", len(c.maps.writes), "-"), began: time.Now()}
	var pauses []time.Duration
	for range 20 {
		s.sizes = append(s.sizes, pick(c.rand, 20, 100, 100, 900, 4000, 60_000))
		pauses = append(pauses, pick(c.rand, 0, time.Millisecond, 5*time.Millisecond, 50*time.Millisecond))
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	for _, reader := range c.running() {
		go c.checkOrder(ctx, reader, s)
	}
	for i, size := range s.sizes {
		c.must(c.set(writer, key{plainMap, s.key(i)}, size))
		c.wait(pauses[i])
	}
	c.eventually(60, c.checkMaps)
}

// A series is a sequence of writes to numbered keys.
type series struct {
	prefix string
	began  time.Time
	sizes  []int // These are the sizes of the values in bytes.
}

func (s series) key(number int) string { return fmt.Sprint(s.prefix, number) }

// mayBeOvertaken reports whether the relays may overtake a write that was sent directly. Their first
// parcel repeats only about one packet of such writes, which the following ones can fill.
func (s series) mayBeOvertaken(number int) bool {
	const packetSize, mostOverhead = 1100, 64
	repeated := 0
	for _, size := range s.sizes[number+1:] {
		if size > packetSize {
			break
		}
		repeated += size + mostOverhead
	}
	return s.sizes[number] <= packetSize && repeated > packetSize
}

// mayBypass reports whether the write after another may have bypassed a slow relay. That happens
// after a second, and leaves the parcels with a large value to the relay.
func (s series) mayBypass(number int) bool {
	const bulkySize = 20 << 10
	return time.Since(s.began) >= time.Second && slices.Max(s.sizes[:number+1]) > bulkySize
}

// checkOrder fails the run if a reader has a key of a series without the one before it. Rule W11
// has three exceptions: a repair, the writer's change from direct calls to relays, and a bypass.
func (c *cluster) checkOrder(ctx context.Context, reader *process, s series) {
	m := reader.Map(plainMap)
	for e := range m.Watch(ctx) {
		digits, isInSeries := strings.CutPrefix(e.Key, s.prefix)
		number, _ := strconv.Atoi(digits)
		if !isInSeries || number == 0 {
			continue
		}
		_, hasPrevious := m.Get(s.key(number - 1))
		isExcused := c.repairs.involves(reader) || c.isRelayed && (s.mayBeOvertaken(number-1) || s.mayBypass(number-1))
		if !hasPrevious && !isExcused {
			c.fail("", "%v has %s before the write that precedes it", reader, e.Key)
		}
	}
}

// A repairLog has both sides of each repair that has found a difference. It is safe for concurrent
// use.
type repairLog struct {
	callers sync.Map // The keys are processes.
	callees sync.Map // The keys are identities.
}

func (l *repairLog) note(caller *process, callee selkie.ID) {
	l.callers.Store(caller, true)
	l.callees.Store(callee, true)
}

func (l *repairLog) involves(p *process) bool {
	_, isCaller := l.callers.Load(p)
	_, isCallee := l.callees.Load(p.Self().ID)
	return isCaller || isCallee
}

func (l *repairLog) clear() {
	l.callers.Clear()
	l.callees.Clear()
}
