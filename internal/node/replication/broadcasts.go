package replication

import (
	"context"
	"encoding/binary"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Broadcasts delivers items once, and in order, at every other member that was running when they were
// sent. Each topic has an order and an outbox of its own, so that none waits for another. Its methods
// may be called concurrently.
//
//	question  sender u64 | after u64 | missed u64 | length u8, topic | items
//	answer    how many items were taken u32 | newcomers
//
// The sender is a random number for a topic of a process. It leaves out the items from before the member
// started.
type Broadcasts struct {
	cfg     BroadcastsConfig
	cluster Cluster
	older   gossiper
	starts  starts
	missed  atomic.Uint64

	mu      sync.Mutex // guards senders, and is held while items are delivered
	senders map[uint64]position

	ours sync.Map // of *channel by their topics
}

// A BroadcastsConfig configures [Broadcasts].
type BroadcastsConfig struct {
	Period time.Duration // of the protocol
	// Limit is how many items of one of our topics may be on their way.
	Limit int
	// HasJoined reports whether the search for the cluster is over. Until then no item is dropped.
	HasJoined func() bool
	// Receiver returns the function that takes the items of a topic, or nil if we do not have it. Neither may
	// wait. The function returns false if the sender is to offer the item again in a moment.
	Receiver func(topic string) func(item []byte) bool
}

// A position is the latest item of another member that we have taken.
type position struct {
	number uint64
	heard  time.Time
}

const (
	broadcastsHead = 3*8 + 1
	maxSenders     = 1 << 18
)

// NewBroadcasts returns the part.
func NewBroadcasts(cluster Cluster, cfg BroadcastsConfig) *Broadcasts {
	return &Broadcasts{
		cfg: cfg, cluster: cluster, older: newGossiper(cluster), senders: make(map[uint64]position),
		starts: starts{cluster: cluster, quick: cfg.Period / 4, ours: time.Now(), known: make(map[swim.ID]time.Time)},
	}
}

// Add sends an item of a topic, and keeps it. The name has at most 255 bytes. Members of release 0.2 get only the
// topic without a name. The error wraps [swim.ErrFull], or is the refusal of the node.
func (b *Broadcasts) Add(topic string, item []byte) error {
	c, ok := b.ours.Load(topic)
	if !ok {
		c, _ = b.ours.LoadOrStore(topic, b.newChannel(topic))
	}
	return c.(*channel).add(item)
}

func (b *Broadcasts) channels() (all []*channel) {
	for _, c := range b.ours.Range {
		all = append(all, c.(*channel))
	}
	return all
}

func (b *Broadcasts) answer(question []byte) ([]byte, error) {
	if len(question) < broadcastsHead || len(question) < broadcastsHead+int(question[broadcastsHead-1]) {
		return nil, errMalformed
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(question[8*i:]) }
	sender, after, missed := number(0), number(1), number(2)
	end := broadcastsHead + int(question[broadcastsHead-1])
	deliver := b.cfg.Receiver(string(question[broadcastsHead:end]))
	if deliver == nil { // nothing is lost
		deliver, missed = func([]byte) bool { return true }, 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	at, isKnown := b.senders[sender]
	if !isKnown && len(b.senders) >= maxSenders {
		return nil, swim.ErrFull
	}
	if after > math.MaxInt64 {
		return nil, errMalformed
	}
	if after > at.number {
		b.missed.Add(min(missed, after-at.number))
	}
	taken := uint64(0)
	for item := range replica.Items(question[end:]) {
		if after+taken >= at.number && !deliver(item) {
			break
		}
		taken++
	}
	b.senders[sender] = position{max(at.number, after+taken), time.Now()}
	return b.cluster.AppendNewcomers(binary.BigEndian.AppendUint32(nil, uint32(taken))), nil
}

// Expire forgets the senders that have long stopped repeating anything, and tells members that are back
// what they have missed. It is called now and then.
func (b *Broadcasts) Expire() {
	for _, c := range b.channels() {
		c.out.remind()
	}
	b.starts.expire()
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.senders, func(_ uint64, at position) bool { return time.Since(at.heard) > 120*silenceTimeout(b.cfg.Period) })
}

// HandOver waits until every active member has all items, or has counted those that it missed.
func (b *Broadcasts) HandOver(ctx context.Context) error {
	for _, c := range b.channels() {
		if err := c.handOver(ctx); err != nil {
			return err
		}
	}
	b.older.linger(ctx, b.cfg.Period)
	return nil
}

// BroadcastStats are the counters of [Broadcasts].
type BroadcastStats struct {
	Pending   int    // ours that an active member lacks
	Abandoned uint64 // ours that an active member never confirmed
	Missed    uint64 // of others, which gave up on us
}

// Stats returns the counters.
func (b *Broadcasts) Stats() BroadcastStats {
	all := BroadcastStats{Missed: b.missed.Load()}
	for _, c := range b.channels() {
		s := c.out.status()
		all.Pending, all.Abandoned = all.Pending+s.pending, all.Abandoned+s.abandoned
	}
	return all
}
