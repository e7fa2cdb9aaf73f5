package faults

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/simnet"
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
	series := fmt.Sprint("ordered", len(c.maps.writes), "-")
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	for _, reader := range c.running() {
		go c.checkOrder(ctx, reader, series)
	}
	writer := c.anyProcess()
	for i := range 20 {
		c.must(c.set(writer, key{plainMap, fmt.Sprint(series, i)}, pick(c.rand, 20, 100, 100, 900, 4000, 60_000)))
		c.wait(pick(c.rand, 0, time.Millisecond, 5*time.Millisecond, 50*time.Millisecond))
	}
	c.eventually(60, c.checkMaps)
}

// checkOrder fails the run if a reader has a key of a numbered series without the one before it,
// unless the reader has taken part in a repair, for which no order is promised (rule W11).
func (c *cluster) checkOrder(ctx context.Context, reader *process, series string) {
	m := reader.Map(plainMap)
	for e := range m.Watch(ctx) {
		digits, isInSeries := strings.CutPrefix(e.Key, series)
		number, _ := strconv.Atoi(digits)
		_, hasPrevious := m.Get(fmt.Sprint(series, number-1))
		if isInSeries && number > 0 && !hasPrevious && !c.repairs.involves(reader) {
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
