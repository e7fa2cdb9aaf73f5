package tree

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A job is a set of parcels that we have to bring to other members. The mutex of the relay guards
// it.
type job struct {
	parcels [][]byte
	size    int // The size includes parcelCost for each parcel.
	// isBulky says that a parcel takes seconds on a narrow link, so a delay is no reason to send it
	// another way.
	isBulky bool
	open    int // This many tasks have not ended yet.
	gaps    map[gap]struct{}
	finish  func(gaps map[gap]struct{})
}

const (
	parcelCost = 64       // The bookkeeping for a parcel takes about this many bytes.
	bulkySize  = 20 << 10 // No parcel of broadcasts has this many bytes.
	// Once a job has maxGaps gaps, it notes only which members lack something, and not which
	// parcels.
	maxGaps = 1 << 12
)

func newJob(parcels [][]byte) *job {
	j := &job{parcels: parcels}
	for _, parcel := range parcels {
		j.size += parcelCost + len(parcel)
		j.isBulky = j.isBulky || len(parcel) > bulkySize
	}
	return j
}

func (j *job) addGap(member position, parcel uint16) {
	if j.gaps == nil {
		j.gaps = make(map[gap]struct{})
	}
	if len(j.parcels) == 1 || len(j.gaps) >= maxGaps {
		parcel = allParcels
	}
	j.gaps[gap{member, parcel}] = struct{}{}
}

// release ends one task, and finishes the job if no task remains.
func (j *job) release() {
	j.open--
	if j.open == 0 {
		j.finish(j.gaps)
	}
}

// A task is the share of a job for which one other member, the head, is responsible.
type task struct {
	job   *job
	ring  *ring // span and head are indices into this ring.
	span  span
	head  int
	since time.Time
}

func (t task) arc() arc { return t.ring.arcOf(t.span) }

// part returns a task for other members of the same job and ring.
func (t task) part(members span, head int) task {
	return task{t.job, t.ring, members, head, time.Now()}
}

// abandon ends a task without confirming any of its members.
func (t task) abandon() {
	for member := range t.ring.positions(t.span) {
		t.job.addGap(member, allParcels)
	}
	t.job.release()
}

// A batch groups tasks with the same arc that travel in one call.
type batch struct {
	number  uint64
	tasks   []task
	isTaken bool // The head has answered the call.
}

// settle ends the tasks of a batch with the report of their head.
func (b *batch) settle(r batchReport) {
	if r.members != nil {
		slices.Sort(r.members)
		for member := range b.tasks[0].ring.positions(b.tasks[0].span) {
			if _, isKnown := slices.BinarySearch(r.members, member); !isKnown {
				r.gaps = append(r.gaps, gap{member, allParcels})
			}
		}
	}
	var first uint16
	for _, t := range b.tasks {
		end := first + uint16(len(t.job.parcels))
		for _, g := range r.gaps {
			if g.parcel == allParcels {
				t.job.addGap(g.member, allParcels)
			} else if first <= g.parcel && g.parcel < end {
				t.job.addGap(g.member, g.parcel-first)
			}
		}
		first = end
		t.job.release()
	}
}

// A record holds the delivery report for an incoming batch, for its sender to fetch.
type record struct {
	report []byte // The report is nil while the batch is pending.
	asked  time.Time
	kept   time.Duration // The record stays for this long after it was last asked for.
}

func reportOn(view *ring, a arc, gaps map[gap]struct{}) []byte {
	r := batchReport{state: done, gaps: slices.Collect(maps.Keys(gaps))}
	s := view.spanOf(a)
	if view.arcOf(s).sum != a.sum {
		r.members = slices.Collect(view.positions(s))
	}
	return r.bytes()
}

// A Delivery tracks a parcel that this node has sent through the relays. Its methods may be called
// concurrently.
type Delivery struct {
	view   *View
	gaps   map[gap]struct{}
	isDone atomic.Bool
}

// IsDone reports whether the relays have done all that they will.
func (d *Delivery) IsDone() bool { return d.isDone.Load() }

// HasReached reports whether a member has confirmed the parcel of a delivery that is done.
func (d *Delivery) HasReached(id swim.ID) bool {
	member := positionOf(id)
	_, wasKnown := d.view.search(member)
	_, isMissing := d.gaps[gap{member, allParcels}]
	return wasKnown && !isMissing
}
