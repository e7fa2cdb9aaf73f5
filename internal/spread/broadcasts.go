package spread

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/courier"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Broadcasts delivers items once, and in order, at every other member that was running when they were
// sent. Its methods may be called concurrently.
//
//	question  sender u64 | after u64 | missed u64 | items
//	answer    how many items were taken u32 | newcomers
//
// The sender is a random number for a process. It leaves out the items from before the member started.
type Broadcasts struct {
	out     outbox[[]byte]
	older   gossiper
	starts  starts
	sender  uint64
	deliver func(item []byte) bool
	missed  atomic.Uint64

	mu      sync.Mutex
	senders map[uint64]position
}

// A position is the latest item of another member that we have taken.
type position struct {
	number uint64
	heard  time.Time
}

const (
	broadcastsHead = 3 * 8
	maxSenders     = 1 << 18
)

// NewBroadcasts returns the part. At most limit items of ours are on their way. None is dropped before
// hasJoined reports true. deliver must not wait. It returns false if the sender is to offer the item
// again in a moment.
func NewBroadcasts(cluster Cluster, period time.Duration, limit int, hasJoined func() bool, deliver func(item []byte) bool) *Broadcasts {
	b := &Broadcasts{sender: rand.Uint64(), deliver: deliver, senders: make(map[uint64]position)}
	b.out = outbox[[]byte]{cluster: cluster, period: period, limit: limit, keep: patience(period), send: b.send, hasJoined: hasJoined}
	b.older = newGossiper(cluster)
	b.starts = starts{cluster: cluster, quick: period / 4, ours: time.Now(), known: make(map[swim.ID]time.Time)}
	return b
}

// Add sends an item, and keeps it. The error wraps [swim.ErrFull], or is the refusal of the node.
func (b *Broadcasts) Add(item []byte) error {
	err := b.out.offer(item)
	if errors.Is(err, swim.ErrFull) {
		b.out.update()
		err = b.out.offer(item)
	}
	if errors.Is(err, swim.ErrFull) {
		return fmt.Errorf("%w: %d broadcasts have not reached every member yet", err, b.out.limit)
	}
	return err
}

func (b *Broadcasts) send(ctx context.Context, to swim.ID, next batch[[]byte]) (receipt, error) {
	taken, err := b.call(ctx, to, next)
	if errors.Is(err, courier.ErrOlder) {
		taken = b.older.gossip(next.after, len(next.items), func(i int) []byte { return next.items[i].value })
	} else if err != nil {
		return receipt{}, err
	}
	b.out.markSafe(next.after + uint64(taken))
	return receipt{taken: taken}, nil
}

// call returns how many items of a batch the member has taken, or need not take.
func (b *Broadcasts) call(ctx context.Context, to swim.ID, next batch[[]byte]) (int, error) {
	started, err := b.starts.of(ctx, to)
	if err != nil {
		return 0, err
	}
	if next.missedAt.Before(started) {
		next.missed = 0
	}
	first := 0
	for first < len(next.items) && next.items[first].added.Before(started) {
		first++
	}
	question := []byte{forBroadcasts}
	for _, number := range []uint64{b.sender, next.after + uint64(first), next.missed} {
		question = binary.BigEndian.AppendUint64(question, number)
	}
	end := first
	for ; end < len(next.items) && len(question) < next.size; end++ {
		question = replica.AppendItem(question, next.items[end].value)
	}
	answer, err := b.out.cluster.Call(ctx, to, question, 4)
	if err != nil {
		return 0, err
	}
	if len(answer) < 4 || binary.BigEndian.Uint32(answer) > uint32(end-first) {
		return 0, errMalformed
	}
	b.awaitNewcomers(ctx, answer[4:])
	return first + int(binary.BigEndian.Uint32(answer)), nil
}

// awaitNewcomers waits until we know the members that another one has just let in, for at most a period.
// Meanwhile the outbox keeps the items, which they need too.
func (b *Broadcasts) awaitNewcomers(ctx context.Context, newcomers []byte) {
	for waited := 0; waited < roundsInPeriod && !b.out.cluster.KnowsNewcomers(newcomers); waited++ {
		if sleep(ctx, b.out.period/roundsInPeriod, nil) != nil {
			return
		}
	}
}

func (b *Broadcasts) answer(question []byte) ([]byte, error) {
	if len(question) < broadcastsHead {
		return nil, errMalformed
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(question[8*i:]) }
	sender, after, missed := number(0), number(1), number(2)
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
	for item := range replica.Items(question[broadcastsHead:]) {
		if after+taken >= at.number && !b.deliver(item) {
			break
		}
		taken++
	}
	b.senders[sender] = position{max(at.number, after+taken), time.Now()}
	return b.out.cluster.AppendNewcomers(binary.BigEndian.AppendUint32(nil, uint32(taken))), nil
}

// Expire forgets the senders that have long stopped repeating anything, and tells members that are back
// what they have missed. It is called now and then.
func (b *Broadcasts) Expire() {
	b.out.remind()
	b.starts.expire()
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.senders, func(_ uint64, at position) bool { return time.Since(at.heard) > 120*b.out.keep })
}

// HasUnsent reports whether some items have reached no other member.
func (b *Broadcasts) HasUnsent() bool {
	s := b.out.standing()
	return s.safe < s.last
}

// HandOver waits until every active member has all items, or has counted those that it missed.
func (b *Broadcasts) HandOver(ctx context.Context) error {
	for b.out.hurry() > 0 {
		progress, members := b.out.progress.next(), b.out.update()
		switch s := b.out.standing(); {
		case s.lacked > 0:
			b.out.remind()
			if err := sleep(ctx, b.out.period/10, progress); err != nil {
				return fmt.Errorf("%d broadcasts have not reached every member: %w", s.lacked, err)
			}
		case s.safe < s.last && len(members.Active()) == 0 && members.anyDown():
			return fmt.Errorf("%d broadcasts have reached nobody: the other members are down", s.last-s.safe)
		default:
			b.older.linger(ctx, b.out.period)
			return nil
		}
	}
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
	s := b.out.standing()
	return BroadcastStats{s.pending, s.abandoned, b.missed.Load()}
}
