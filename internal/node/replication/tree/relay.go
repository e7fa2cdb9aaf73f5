package tree

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// A Config connects a relay to its node. All functions are called concurrently, and only View, Call
// and Take may block.
type Config struct {
	View func() *View
	// Call returns the result of [Relay.Answer] at a member. isInZone says that the question has a
	// batch for members of that member's zone. It calls stalled as soon as one way there has
	// failed.
	Call func(ctx context.Context, to swim.ID, question []byte, isInZone bool, stalled func()) ([]byte, error)
	// Take applies another member's parcel locally, and reports whether to confirm it. self is our
	// identity.
	Take func(self swim.ID, parcel []byte) bool
	// BatchSize returns how many bytes a call should have at most.
	BatchSize func() int
	// HasBacklog reports whether outgoing data is queued because this node's send window is full.
	HasBacklog func() bool
	// Go starts a goroutine, unless the node has ended. The context ends with the node.
	Go func(func(context.Context))

	Period time.Duration // Period is the protocol's probe period.
}

// A Relay passes on the parcels of all members. It is safe for concurrent use, and has goroutines
// only while it has parcels.
type Relay struct {
	cfg      Config
	interval time.Duration // Under load, the batches for one member are this far apart.
	patience time.Duration // A slow or silent member keeps its tasks for this long.

	mu            sync.Mutex
	links         map[swim.ID]*link
	avoided       map[swim.ID]time.Time // Until these times, the members are not asked to relay.
	records       map[uint64]*record    // The key is the number of the batch.
	reviewed      *View                 // The links were last reviewed with this view.
	swept         time.Time
	load          load
	bytes         int // This is the total size of the records and their jobs.
	isSupervising bool
	isOverloaded  bool
}

const (
	// maxBytes limits the memory for other members' batches. Each batch counts as its content plus
	// recordCost bytes.
	maxBytes, recordCost = 64 << 20, 512
	// maxAvoided limits how many unsuspected members we bypass. If more fail, the cause is probably
	// on our side.
	maxAvoided = 8
)

var (
	errFull      = errors.New("too many batches are being relayed")
	errMisplaced = errors.New("the batch is for another identity")
)

// New returns a relay.
func New(cfg Config) *Relay {
	return &Relay{cfg: cfg, interval: min(cfg.Period, time.Second) * 3 / 20, patience: min(3*max(cfg.Period, time.Second), 10*time.Second)}
}

// Spread sends a parcel, which it keeps, to the other members of a view. When done it calls notify,
// which must not wait.
func (r *Relay) Spread(view *View, parcel []byte, notify func()) *Delivery {
	d, j := &Delivery{view: view}, newJob([][]byte{parcel})
	j.finish = func(gaps map[gap]struct{}) {
		d.gaps = gaps
		d.isDone.Store(true)
		notify()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin(view, task{j, view.ownZone, view.ownZone.others(), view.ownZone.self, time.Now()}, view.otherZones)
	return d
}

// IsOverloaded reports whether batches have been waiting for our own link for a while.
func (r *Relay) IsOverloaded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isOverloaded
}

// Answer answers another member's call without waiting for further members, and keeps body. See
// [Config].Call for isInZone.
func (r *Relay) Answer(body []byte, isInZone bool) ([]byte, error) {
	q, err := readQuestion(body)
	q.arc.isInZone = isInZone
	if err == nil && len(q.parcels) > 0 {
		err = r.accept(q)
	}
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	answer, now := []byte{0}, time.Now()
	if r.isOverloaded {
		answer[0] = 1
	}
	for _, number := range q.numbers {
		result := []byte{byte(unknown)}
		if known := r.records[number]; known != nil {
			result[0] = byte(pending)
			known.asked = now
			if known.report != nil && len(answer) < replica.BatchSize {
				result = known.report
			}
		}
		answer = replica.AppendItem(answer, result)
	}
	r.sweep(now)
	return answer, nil
}

// accept takes the parcels of a batch, and passes them on unless it has done so before.
func (r *Relay) accept(q question) error {
	view := r.cfg.View()
	ring := view.ringOf(q.arc)
	self, members := ring.nodes[ring.self], ring.spanOf(q.arc)
	j := newJob(q.parcels)
	if !ring.contains(members, ring.self) {
		return errMisplaced
	}
	for i, parcel := range q.parcels {
		if !r.cfg.Take(self.id, parcel) {
			j.addGap(self.position, uint16(i))
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	number := q.numbers[len(q.numbers)-1]
	result := &record{asked: time.Now(), kept: 10 * r.patience}
	if j.isBulky { // The next question may be just as large, and as slow to arrive.
		result.kept = longestTask * r.patience
	}
	r.sweep(result.asked)
	switch {
	case r.records[number] != nil:
		return nil
	case r.bytes+j.size > maxBytes:
		return errFull
	case r.records == nil:
		r.records = make(map[uint64]*record)
	}
	r.records[number] = result
	r.bytes += recordCost + j.size
	j.finish = func(gaps map[gap]struct{}) {
		result.report = reportOn(ring, q.arc, gaps)
		r.bytes += len(result.report) - j.size
	}
	r.begin(view, task{j, ring, members, ring.self, time.Now()}, nil)
	return nil
}

// Expire frees the reports that nobody asks for. It is called now and then.
func (r *Relay) Expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sweep(time.Now())
}

func (r *Relay) sweep(now time.Time) {
	if now.Sub(r.swept) < r.patience {
		return
	}
	r.swept = now
	maps.DeleteFunc(r.records, func(_ uint64, old *record) bool {
		isOver := old.report != nil && now.Sub(old.asked) > old.kept
		if isOver {
			r.bytes -= recordCost + len(old.report)
		}
		return isOver
	})
	if len(r.records) == 0 {
		r.records = nil // A Go map never shrinks.
	}
}
