package delivery

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/swim"
)

// These give the tests of running nodes access to the service's memory and its pipes.

const (
	QuickAnswerTime = quickAnswer
	AnswerLifetime  = answerTime
	MaxOwedBytes    = maxOwedBytes
)

func (d *Service) AnswerBytes() int { return int(d.debts.bytes.Load()) }

func (d *Service) DialledPipes() int { return int(d.dialledPipes.Load()) }

// RefusePipes uses up the room for the pipes of other members.
func (d *Service) RefusePipes() { d.acceptedPipes.Add(maxPipes) }

func (d *Service) ForgetRequests() {
	for _, l := range d.lines.list() {
		l.mu.Lock()
		for _, r := range l.served {
			l.endServing(r)
		}
		l.mu.Unlock()
	}
}

// CountSearches counts the searches for a detour from now on. No call may be running.
func (d *Service) CountSearches() *atomic.Int32 {
	counted := &countedRelays{Relays: d.cfg.Relays}
	d.cfg.Relays = counted
	return &counted.searches
}

type countedRelays struct {
	Relays
	searches atomic.Int32
}

func (r *countedRelays) FindRelay(ctx context.Context, to swim.ID, question []byte, named []swim.ID, count int) swim.ID {
	r.searches.Add(1)
	return r.Relays.FindRelay(ctx, to, question, named, count)
}

// CountRelays returns a function that counts the members which carry batches from now on. No call
// may be running.
func (d *Service) CountRelays() func() int {
	recorded := &recordedRelays{Relays: d.cfg.Relays, used: make(map[swim.ID]bool)}
	d.cfg.Relays = recorded
	return func() int {
		recorded.mu.Lock()
		defer recorded.mu.Unlock()
		return len(recorded.used)
	}
}

type recordedRelays struct {
	Relays
	mu   sync.Mutex
	used map[swim.ID]bool
}

func (r *recordedRelays) CallThrough(ctx context.Context, via, to swim.ID, question []byte, answerSize int) ([]byte, error) {
	r.mu.Lock()
	r.used[via] = true
	r.mu.Unlock()
	return r.Relays.CallThrough(ctx, via, to, question, answerSize)
}
