package replication

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Broadcasts delivers items once, and in order, at every other member that was running when they
// were sent. Each topic has an order and an outbox of its own, so that none waits for another. Its
// methods may be called concurrently.
//
//	question  sender u64 | after u64 | missed u64 | length u8, topic | items
//	answer    how many items were taken u32 | newcomers
//
// The sender is a random number for a topic of a process. Items from before the receiver started
// are left out.
type Broadcasts struct {
	cfg     BroadcastsConfig
	cluster Cluster
	starts  starts
	missed  atomic.Uint64

	mu      sync.Mutex // mu guards senders, and is held while items are delivered.
	senders map[uint64]position

	ours sync.Map // ours maps each topic that we send on to its *channel.
}

// A BroadcastsConfig configures [Broadcasts].
type BroadcastsConfig struct {
	Period time.Duration // Period is the protocol's probe period.
	// Limit is how many items of one of our topics may be on their way. The default of
	// [swim.Config.MaxBroadcasts] also allows a backlog for members that do not answer.
	Limit int
	// HasJoined reports whether the search for the cluster is over. Until then no item is dropped.
	HasJoined func() bool
	// Receiver returns the function that takes the items of a topic, or nil if we do not have it.
	// Neither may wait. The function returns false if the sender is to offer the item again in a
	// moment.
	Receiver func(topic string) func(item []byte) bool
}

// A position records the latest broadcast that we have accepted from one sender.
type position struct {
	number uint64
	heard  time.Time
}

const (
	broadcastsHead = 3*8 + 1
	maxSenders     = 1 << 18
)

var errOvertaken = errors.New("earlier broadcasts have not arrived yet")

// NewBroadcasts returns the sender and receiver of a node's broadcasts.
func NewBroadcasts(cluster Cluster, cfg BroadcastsConfig) *Broadcasts {
	return &Broadcasts{
		cfg: cfg, cluster: cluster, senders: make(map[uint64]position),
		starts: starts{cluster: cluster, quick: cfg.Period / 4, ours: time.Now(), known: make(map[swim.ID]time.Time)},
	}
}

// Add broadcasts an item, and retains the slice. The topic name has at most 255 bytes. The error
// wraps [swim.ErrFull], or comes from [Cluster.Refusal].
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

// An offer is a decoded batch of broadcasts, received directly (as a question) or through relays
// (as a parcel).
type offer struct {
	sender, after uint64
	detail        uint64 // A question puts the count of missed items here, and a parcel the newest known generation.
	topic         string
	items         []byte
}

func readOffer(b []byte) (o offer, ok bool) {
	if len(b) < broadcastsHead || len(b) < broadcastsHead+int(b[broadcastsHead-1]) {
		return o, false
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	end := broadcastsHead + int(b[broadcastsHead-1])
	o = offer{number(0), number(1), number(2), string(b[broadcastsHead:end]), b[end:]}
	return o, o.after <= math.MaxInt64
}

// answer delivers the items of a call. It refuses a pipelined call (isAhead) that has overtaken
// earlier items.
func (b *Broadcasts) answer(question []byte, isAhead bool) ([]byte, error) {
	o, ok := readOffer(question)
	if !ok {
		return nil, errMalformed
	}
	deliver := b.cfg.Receiver(o.topic)
	b.mu.Lock()
	defer b.mu.Unlock()
	at, isKnown := b.senders[o.sender]
	if !isKnown && len(b.senders) >= maxSenders {
		return nil, swim.ErrFull
	}
	if isAhead && (!isKnown || o.after > at.number) {
		return nil, errOvertaken
	}
	if o.after > at.number && deliver != nil { // A node that lacks the topic has lost nothing.
		b.missed.Add(min(o.detail, o.after-at.number))
	}
	taken, _ := b.take(o, deliver)
	return b.cluster.AppendNewcomers(binary.BigEndian.AppendUint32(nil, taken)), nil
}

// takeParcel reports whether we have taken all items of a parcel. It takes none after a gap, and
// none that may be older than this process. In these cases only the sender knows what we are to
// get.
func (b *Broadcasts) takeParcel(self swim.ID, parcel []byte) bool {
	o, ok := readOffer(parcel)
	if !ok {
		return false
	}
	if c, isUsed := b.ours.Load(o.topic); isUsed && c.(*channel).sender == o.sender {
		return true // We have sent it ourselves, under an earlier identity.
	}
	deliver := b.cfg.Receiver(o.topic)
	b.mu.Lock()
	defer b.mu.Unlock()
	at, isKnown := b.senders[o.sender]
	mayBeOlder := self.Generation() > o.detail || time.Since(b.starts.ours) < time.Second
	if o.after > at.number || (!isKnown && (mayBeOlder || len(b.senders) >= maxSenders)) {
		return false
	}
	_, isAll := b.take(o, deliver)
	return isAll
}

// take delivers the new items of an offer until one finds no room. deliver is nil without the
// topic. The mutex is held.
func (b *Broadcasts) take(o offer, deliver func([]byte) bool) (taken uint32, isAll bool) {
	latest, isAll := b.senders[o.sender].number, true
	for item := range replica.Items(o.items) {
		isAll = o.after+uint64(taken) < latest || deliver == nil || deliver(item)
		if !isAll {
			break
		}
		taken++
	}
	b.senders[o.sender] = position{max(latest, o.after+uint64(taken)), time.Now()}
	return taken, isAll
}

// Expire forgets senders that have long been quiet, and tells returning members what they missed.
// Call it periodically.
func (b *Broadcasts) Expire() {
	for _, c := range b.channels() {
		c.out.remind()
	}
	b.starts.expire()
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.senders, func(_ uint64, at position) bool { return time.Since(at.heard) > 120*silenceTimeout(b.cfg.Period) })
}

// HandOver waits until every active member has all items, or has counted the items that it missed.
func (b *Broadcasts) HandOver(ctx context.Context) error {
	for {
		for _, c := range b.channels() {
			if err := c.handOver(ctx); err != nil {
				return err
			}
		}
		if !slices.ContainsFunc(b.channels(), (*channel).isPending) { // A member may have come back meanwhile.
			return nil
		}
	}
}

// BroadcastStats are the counters of [Broadcasts].
type BroadcastStats struct {
	Pending   int    // Pending counts our broadcasts that an active member lacks.
	Abandoned uint64 // Abandoned counts our broadcasts that an active member never confirmed.
	Missed    uint64 // Missed counts the broadcasts that other members have given up sending to us.
}

// Stats returns the counters.
func (b *Broadcasts) Stats() BroadcastStats {
	all := BroadcastStats{Missed: b.missed.Load()}
	for _, c := range b.channels() {
		s := c.out.status()
		all.Pending += s.pending
		all.Abandoned += s.abandoned
	}
	return all
}
