package faults

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// The documented limits of a writer.
const (
	maxValue = 64 << 10
	maxBytes = 64 << 20
	maxBurst = 10_000
)

func (c *cluster) anyKey() key { return key{plainMap, fmt.Sprint("k", c.rand.IntN(8))} }

func (c *cluster) anySize() int {
	if c.rand.IntN(20) == 0 {
		return pick(c.rand, 20_000, maxValue, maxValue+1)
	}
	return pick(c.rand, 1, 20, 100, 1000+c.rand.IntN(500), 2000)
}

func (c *cluster) set(p *process, k key, size int) error {
	return c.write(p, k, payload(len(c.maps.writes), size))
}

func (c *cluster) delete(p *process, k key) { c.write(p, k, nil) }

// write calls Set, or Delete for nil, and checks the result against the writer's own copy.
func (c *cluster) write(p *process, k key, value []byte) (err error) {
	if !c.lastWrite.Equal(time.Now()) {
		synctest.Wait() // nothing else arrives at this instant
		c.lastWrite = time.Now()
	}
	m := p.Map(k.mapName)
	before, _ := m.Get(k.name)
	want := value
	if value == nil {
		err = m.Delete(k.name)
		c.note(k.String(), "%v Delete, write %d: %v", p, len(c.maps.writes), err)
	} else {
		err = m.Set(k.name, value)
		c.note(k.String(), "%v Set of %d bytes, write %d: %v", p, len(value), len(c.maps.writes), err)
		if k.mapName == mergedMap {
			want = union(before, value)
		}
	}
	if (err == nil && len(want) > maxValue) || (err != nil && !c.mayRefuse(p, len(want), err)) {
		c.fail(k.String(), "a write of %v that makes a value of %d bytes returns %v", p, len(want), err)
	}
	if err == nil {
		c.maps.accept(p, k, len(value), before)
	} else {
		want = before
	}
	if got, _ := m.Get(k.name); !bytes.Equal(got, want) {
		c.fail(k.String(), "after its write %v has the writes %v, not %v", p, numbersOf(got), numbersOf(want))
	}
	return err
}

// mayRefuse reports whether a limit explains an error, and the error has a type and numbers.
func (c *cluster) mayRefuse(p *process, size int, err error) bool {
	if !strings.ContainsAny(err.Error(), "0123456789") {
		return false
	}
	if errors.Is(err, swim.ErrTooBig) {
		return size > maxValue
	}
	return errors.Is(err, swim.ErrFull) && (len(c.maps.writes) >= maxBurst || p.Stats().MapBytes+size+100 > maxBytes)
}

func (c *cluster) setMany(p *process, count, size int) {
	for i := range count {
		c.set(p, key{plainMap, fmt.Sprint("many", i)}, size)
	}
}

func (c *cluster) setOrDelete(k key) {
	if p := c.anyProcess(); c.rand.IntN(4) == 0 {
		c.delete(p, k)
	} else {
		c.set(p, k, c.anySize())
	}
}

func (c *cluster) someWrites() {
	for range 1 + c.rand.IntN(10) {
		c.wait(pick(c.rand, 0, 2*time.Millisecond, 50*time.Millisecond))
		c.setOrDelete(c.anyKey())
	}
}

// writeRace writes a new key at several members, faster than a long path carries it.
func (c *cluster) writeRace() {
	k := key{plainMap, fmt.Sprint("race", c.rand.IntN(1000))}
	for range 3 {
		c.wait(3 * time.Millisecond)
		c.setOrDelete(k)
	}
}

func (c *cluster) writeBurst() {
	c.setMany(c.anyProcess(), pick(c.rand, 30, 100, 500), pick(c.rand, 10, 100, 2000))
	if c.isFast() && c.rand.IntN(2) == 0 {
		c.wait(c.deliveryTime())
		c.require(c.checkMaps())
	}
}

// isFast reports whether everything has to arrive within the delivery time.
func (c *cluster) isFast() bool {
	return c.isCalm.Load() && c.hasStreams() && c.network.latency <= time.Millisecond
}

func (c *cluster) someMerges() {
	for range 1 + c.rand.IntN(10) {
		c.wait(pick(c.rand, 0, 2*time.Millisecond, 50*time.Millisecond))
		c.setOrDelete(key{mergedMap, fmt.Sprint("s", c.rand.IntN(2))})
	}
}

// outgrowValue adds to a set until it passes its limit, at a writer or when the writes meet.
func (c *cluster) outgrowValue() {
	k, pause := key{mergedMap, "large"}, pick(c.rand, 0, 100*time.Millisecond)
	for range 12 {
		c.set(c.anyProcess(), k, 7000)
		c.wait(pause)
	}
	c.settle()
	for _, p := range c.running() {
		if value, _ := p.Map(k.mapName).Get(k.name); len(value) > maxValue {
			c.eventually(3, func() *violation { return p.checkReported(selkie.ProblemMaps) })
			c.set(p, k, 10)
		}
	}
}

// fillMaps lets one member write until the maps are full, and then frees the room.
func (c *cluster) fillMaps() {
	if !c.hasStreams() || len(c.hosts) > 2 {
		return
	}
	c.settle()
	p := c.hosts[0].process
	nth := func(i int) key { return key{plainMap, fmt.Sprint("many", i)} }
	count := 0
	for c.set(p, nth(count), maxValue) == nil {
		count++
		if count > maxBytes/maxValue {
			c.must(fmt.Errorf("%v has written more than the maps hold", p))
		}
	}
	c.settle()
	c.must(c.set(p, nth(0), maxValue))
	for i := range count {
		c.delete(p, nth(i))
	}
	c.must(c.set(p, nth(0), maxValue))
	c.settle()
}

func (c *cluster) outrunRate() {
	p := c.anyProcess()
	for range maxBurst/200 + 1 {
		c.setMany(p, 200, 10)
	}
	c.wait(5 * time.Second)
}

func (c *cluster) changeTags() {
	p, size := c.anyProcess(), pick(c.rand, 5, 200, selkie.MaxMetadata-100, selkie.MaxMetadata+1)
	if !c.hasStreams() && size <= selkie.MaxMetadata {
		// Only a name and tags that fit into a datagram reach a member without streams. Such a
		// member refuses more of its own, but another one has to leave room for its services, and
		// so must all for the tag of their leases.
		switch {
		case c.leases != nil:
			size = min(size, 400)
		case p.host.hasStreams:
			size = min(size, 700)
		default:
			size = min(size, 1000)
		}
	}
	tag := string(payload(c.rand.IntN(1000), size))
	err := p.SetTag("tag", tag)
	c.note("tags", "%v SetTag %.12q of %d bytes: %v", p, tag, size, err)
	if err == nil {
		p.tag = tag
	}
	isNearLimit := size > selkie.MaxMetadata-200 || !p.host.hasStreams && size >= 1000
	isFull := isNearLimit && (len(p.offering.instances()) > 0 || p.offering.isDrained || c.leases != nil) // they count too
	if isTooBig := errors.Is(err, swim.ErrTooBig); isTooBig && !isFull && size <= selkie.MaxMetadata || !isTooBig && size > selkie.MaxMetadata {
		c.fail("tags", "a tag of %d bytes returns %v", size, err)
	}
}
