package faults

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/insight"
)

var errDiskFull = errors.New("the disk is full")

// A disk decides which writes of a process succeed.
type disk struct {
	mu        sync.Mutex
	isFailing bool
	room      int // while it is failing
	repaired  time.Time
	written   int
}

func (d *disk) write(size int) (_ int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isFailing {
		if size > d.room {
			size, err = d.room, errDiskFull
		}
		d.room -= size
	}
	d.written += size
	return size, err
}

func (d *disk) failAfter(room int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isFailing, d.room = true, room
}

func (d *disk) repair() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isFailing {
		d.isFailing, d.repaired = false, time.Now()
	}
}

func (d *disk) workedFor(least time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.isFailing && time.Since(d.repaired) >= least
}

func (d *disk) total() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.written
}

func (c *cluster) fillDisk() {
	if !c.hasDisks() {
		return
	}
	p := c.anyProcess()
	c.note("", "the disk of %v is full", p)
	p.disk.failAfter(c.rand.IntN(500))
	if c.set(p, c.anyKey(), 1000) == nil {
		c.eventually(3, func() *violation { return p.checkReported(selkie.ProblemStorage) })
	}
}

func (p *process) checkReported(kind selkie.ProblemKind) *violation {
	if !p.reported[kind] {
		return violated("", "%v does not report the problem %q", p, kind)
	}
	return nil
}

// replaceDisk gives a stopped host another directory, by default an empty one.
func (c *cluster) replaceDisk(h *host, dir string) {
	if !c.hasDisks() {
		return
	}
	c.note("", "%s gets another disk, empty: %v", h.name, dir == "")
	if dir == "" {
		dir = c.t.TempDir()
		c.wipeVote(h)
	}
	h.dir = dir
	c.maps.loseDisk(h)
}

// oldDisk restores a backup.
func (c *cluster) oldDisk() {
	if !c.hasDisks() {
		return
	}
	c.settle()
	h, backup := c.spareHost(), c.t.TempDir()
	c.must(os.CopyFS(backup, os.DirFS(h.dir)))
	c.someWrites()
	c.someMerges()
	if c.isSlow() {
		c.daysPass()
	}
	c.stop(h.process)
	c.replaceDisk(h, backup)
	c.start(h)
}

// damageDisk checks that a node keeps a file which it cannot load.
func (c *cluster) damageDisk() {
	if !c.hasDisks() {
		return
	}
	c.setMany(c.anyProcess(), 5, 100)
	c.settle()
	h := c.spareHost()
	c.shutDown(h.process)
	name := filepath.Join(h.dir, "maps")
	damaged, err := os.ReadFile(name)
	c.must(err)
	at := len(damaged)/4 + c.rand.IntN(len(damaged)/2)
	c.note("", "byte %d of %d is damaged", at, len(damaged))
	damaged[at] ^= 1 << c.rand.IntN(8)
	c.must(os.WriteFile(name, damaged, 0o600))
	c.settle()
	c.require(h.process.checkReported(selkie.ProblemSetAside))
	copies, err := filepath.Glob(name + ".aside-*")
	c.must(err)
	for _, name := range copies {
		if kept, _ := os.ReadFile(name); bytes.Equal(kept, damaged) {
			return
		}
	}
	c.fail("", "%v has no copy of its damaged file", h.process)
}

// awaitAndCrash tests one of the two ways to wait for a write.
func (c *cluster) awaitAndCrash() { pick(c.rand, c.syncAndCrash, c.answerAndCrash)() }

// syncAndCrash awaits writes, and then takes away the writer, its disk, or all members.
func (c *cluster) syncAndCrash() {
	p := c.anyProcess()
	c.set(p, c.anyKey(), c.anySize())
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	hadPeer := c.hasPeer(p)
	err := p.Sync(ctx)
	c.note("", "%v Sync: %v", p, err)
	if err != nil {
		isExpected := errors.Is(err, errDiskFull) || errors.Is(err, selkie.ErrUnconfirmed)
		if !isExpected || c.isCalm.Load() && c.hasStreams() && p.disk.workedFor(0) {
			c.fail("", "Sync of %v fails: %v", p, err)
		}
		return
	}
	c.maps.save(p, time.Now())
	if hadPeer && c.hasPeer(p) {
		c.maps.handOver(p)
	}
	if c.rand.IntN(3) == 0 {
		c.stopAll()
	} else if c.mayStop(p) && p.host != c.hosts[0] {
		c.crash(p)
		c.replaceDisk(p.host, "")
	}
}

// answerAndCrash awaits a write as the agent's API does, and then lets the writer crash, or all
// members if they have disks.
func (c *cluster) answerAndCrash() {
	p := c.anyProcess()
	if !c.mayStop(p) || c.set(p, c.anyKey(), c.anySize()) != nil {
		return
	}
	answered := c.maps.writes[len(c.maps.writes)-1]
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	hadPeer := c.hasPeer(p) // The whole cluster answers even without a disk.
	err := insight.Of(p.Node).AwaitKept(ctx)
	c.note("", "%v AwaitKept: %v", p, err)
	if err != nil {
		if c.isCalm.Load() && c.hasStreams() && p.disk.workedFor(0) {
			c.fail("", "%v cannot answer a write in a calm cluster: %v", p, err)
		}
		return
	}
	answered.isSaved = c.hasDisks()
	answered.isHandedOver = !c.hasDisks() && hadPeer
	if c.hasDisks() && c.rand.IntN(3) == 0 {
		c.stopAll()
	} else {
		c.crash(p)
	}
	c.settle()
}

// idle checks that a node saves changes, not everything. One of two changes may cause a rewrite.
func (c *cluster) idle() {
	c.setMany(c.anyProcess(), 50, 1000)
	c.settle()
	p := c.anyProcess()
	cost := func() int {
		before := p.disk.total()
		c.set(p, c.anyKey(), 20)
		c.settle()
		c.withoutEvents(func() { c.wait(70 * time.Second) })
		return p.disk.total() - before
	}
	// The file of the members is written once an hour, which can affect only one of the two
	// measurements.
	most := 4000 + 400*max(0, len(c.hosts)-mostBusy)
	written := min(cost(), cost())
	if written > most {
		c.fail("", "%v writes %d bytes for one small change", p, written)
	}
}
