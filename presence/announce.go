package presence

import (
	"errors"
	"time"

	"github.com/selkie-go/selkie"
)

// A pause follows each round of broadcasts. The changes wait in the journal meanwhile, and then
// share a broadcast.
const (
	shortestPause = 10 * time.Millisecond
	longestPause  = 500 * time.Millisecond
)

// A broadcast costs two packets for every member, however little it carries. So the smaller the
// cluster is, the more broadcasts all members of a table may send together before they pause for
// longer.
const (
	deliveryRate = 4800 // A table's broadcasts may cause this many deliveries per second across the cluster.
	// With over maxDirect other members, broadcasts beyond about relayRate a second are relayed,
	// which is slower than pausing.
	maxDirect = 40
	relayRate = 24
)

// A pacer is a rate limiter that counts the broadcasts of all members. It allows a burst of one
// second.
type pacer struct{ due time.Time }

// count notes a broadcast that was sent or received. others is the number of other members.
func (p *pacer) count(others int) {
	rate := relayRate
	if others <= maxDirect {
		rate = deliveryRate / (others + 1)
	}
	now := time.Now()
	ahead := max(p.due.Sub(now), -time.Second) + time.Second/time.Duration(rate)
	p.due = now.Add(min(ahead, longestPause))
}

func (p *pacer) pause() time.Duration { return max(time.Until(p.due), shortestPause) }

// An announcer remembers how far our changes have been broadcast.
type announcer struct {
	version uint64
	limit   int // This limit on the bytes of a broadcast shrinks if the node has small packets.
}

// announce broadcasts our changes, until the node is closed.
func (t *Table) announce() {
	a := announcer{limit: smallPage}
	for {
		select {
		case <-t.unannounced:
		case <-t.ctx.Done():
			return
		}
		err := t.announceAll(&a)
		t.mu.Lock()
		t.pacer.count(len(t.replicas))
		pause := t.pacer.pause()
		t.mu.Unlock()
		if err != nil {
			signal(t.unannounced)
			pause = longestPause
		}
		sleep(t.ctx, pause)
	}
}

// announceAll broadcasts changes until none is left, or the node refuses one.
func (t *Table) announceAll(a *announcer) error {
	for {
		d := t.changesAfter(a.version, a.limit)
		if d.through == a.version {
			return nil
		}
		err := t.topic.Broadcast(d.encode())
		if errors.Is(err, selkie.ErrTooBig) && len(d.changes) > 1 {
			a.limit /= 2
			continue
		}
		if errors.Is(err, selkie.ErrTooBig) {
			// The readers see a gap, and ask for the entry.
			d.after = d.through
			d.changes = nil
			err = t.topic.Broadcast(d.encode())
		}
		if err != nil {
			return err
		}
		a.version = d.through
		if d.through == d.latest {
			return nil
		}
	}
}

// changesAfter returns the next broadcast. It carries only the version if the journal has already
// dropped some of the changes.
func (t *Table) changesAfter(version uint64, limit int) delta {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if version < t.journal.horizon {
		return t.journal.notice()
	}
	return t.journal.changesAfter(cursor{position: position{t.journal.process, version}}, limit, t.own)
}
